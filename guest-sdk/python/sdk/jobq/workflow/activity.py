"""Tracks what an async handler does outside its steps: its tasks, timers and calls in threads, and what resumes it.

`loop_watch.py` reports these events. Nothing here changes when or whether a callback runs.
"""

import asyncio
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from types import FrameType
from typing import Any
from weakref import WeakSet

from .busy import is_busy
from .frames import IsLibrary, frames_of, place_of

# The activity of the attempt that started the running code, including code inside steps.
current_activity: ContextVar["Activity | None"] = ContextVar("current_activity", default=None)

UNKNOWN_PLACE = "an unknown line"


class Timer:
    handle: asyncio.Handle

    def __init__(self, loop: asyncio.AbstractEventLoop, callback: Callable[..., object], place: str) -> None:
        self.place = place
        self._loop = loop
        self._callback = callback
        self._has_fired = False

    def fire(self, *args: object) -> None:
        self._has_fired = True
        self._callback(*args)

    def is_pending(self) -> bool:
        return not (self._has_fired or self.handle.cancelled() or self._loop.is_closed())


class Activity:
    def __init__(self, is_library: IsLibrary, on_resumed: Callable[[Callable[[], str]], None]) -> None:
        """`on_resumed` is called before an outside event resumes a task. Its argument returns the task's place."""
        self.is_open = False
        """Whether the handler has been called, and hasn't ended."""
        self.is_reacting = False
        """Whether the running code is the handler's own, or was scheduled by it or by an outcome."""
        self._thread: int | None = None
        self._is_library = is_library
        self._on_resumed = on_resumed
        self._has_scheduled = False
        # The unfinished tasks and calls in threads, each with the place that has started it.
        self._tasks: dict[asyncio.Future[Any], str] = {}
        self._calls: dict[asyncio.Future[Any], str] = {}
        # The set is weak only to bound its size: the loop holds each timer that is pending.
        self._timers: WeakSet[Timer] = WeakSet()

    @contextmanager
    def reacting(self) -> Iterator[None]:
        was_reacting = self.is_reacting
        self.is_reacting = True
        try:
            yield
        finally:
            self.is_reacting = was_reacting

    def open(self) -> None:
        self.is_open = True
        self._thread = threading.get_ident()

    def is_in_this_thread(self) -> bool:
        """A loop in another thread, such as the client's, inherits the handler's context, but doesn't run its code."""
        return self._thread == threading.get_ident()

    def close(self) -> None:
        self.is_open = False
        self._tasks.clear()
        self._calls.clear()

    async def settle(self) -> None:
        """Returns once the handler has no ready callback left."""
        self._has_scheduled = True
        while self._has_scheduled:
            self._has_scheduled = False
            # The loop queues I/O and timers behind the callbacks that were ready, so one iteration would miss them.
            await asyncio.sleep(0)
            await asyncio.sleep(0)

    def note_scheduled(self) -> None:
        self._has_scheduled = True

    def watch_callback(self, callback: Callable[..., object]) -> Callable[..., object]:
        """Returns what the loop should call instead of a callback that has the handler's context."""
        owner: Any = getattr(callback, "__self__", None)
        task = owner if hasattr(type(owner), "get_coro") else None
        # Without a running loop, a handler that isn't async is starting a loop of its own.
        is_own = self.is_reacting or asyncio._get_running_loop() is None
        if is_own and task is not None and task not in self._tasks:
            self._tasks[task] = self._calling_place()
        if not is_own and task not in self._tasks:
            # A connection's callbacks keep the context in which it was opened, but aren't the handler's code.
            return callback
        return lambda *args: self._react(task, is_own, callback, args)

    def note_call(self) -> None:
        """Records that the running code uses a step or a wait, which makes it the handler's own."""
        if self.is_reacting or not self.is_open or asyncio._get_running_loop() is None:
            return
        place = self._calling_place()
        if task := asyncio.current_task():
            self._tasks.setdefault(task, place)
        self._on_resumed(lambda: place)

    def add_timer(self, loop: asyncio.AbstractEventLoop, callback: Callable[..., object]) -> Timer:
        timer = Timer(loop, callback, self._calling_place())
        self._timers.add(timer)
        return timer

    def add_call(self, future: asyncio.Future[Any]) -> None:
        self._calls[future] = self._calling_place()
        future.add_done_callback(lambda _: self._calls.pop(future, None))

    def pending_timer(self) -> str | None:
        """Returns the place that has set a pending timer."""
        return min((timer.place for timer in self._timers if timer.is_pending()), default=None)

    def pending_io(self) -> str | None:
        """Returns the place at which the handler is blocked on I/O or on a thread."""
        for task in self._tasks:
            if is_busy(task, self._is_library):
                return self._place_of(task)
        return next(iter(self._calls.values()), None)

    def _react(self, task: Any, is_own: bool, callback: Callable[..., object], args: tuple[object, ...]) -> None:
        if not is_own and self.is_open:
            self._on_resumed(lambda: self._place_of(task))
        with self.reacting():
            callback(*args)
        if task is not None and task.done():
            self._tasks.pop(task, None)

    def _place_of(self, task: asyncio.Future[Any]) -> str:
        return place_of(frames_of(task), self._is_library) or self._tasks.get(task, UNKNOWN_PLACE)

    def _calling_place(self) -> str:
        """Returns the calling code's place or, in a task without application code, the place that created the task."""
        if place := place_of(_frames_of_callback(), self._is_library):
            return place
        task = asyncio.current_task() if asyncio._get_running_loop() else None
        return UNKNOWN_PLACE if task is None else self._tasks.get(task, UNKNOWN_PLACE)


def _frames_of_callback() -> Iterator[FrameType]:
    """Yields the running frames, the innermost first, up to the event loop."""
    frame: FrameType | None = sys._getframe(1)
    while frame is not None and frame.f_code is not Activity._react.__code__:
        yield frame
        frame = frame.f_back

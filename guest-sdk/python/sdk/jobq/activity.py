"""What an async handler does outside its steps. A job must not be suspended while any of it can still make progress.

asyncio doesn't say which tasks and timers belong to a handler, so `watch_loop` wraps the methods that create them.

The Python client links to this file, so it also runs in workers.
"""

import asyncio
import contextvars
import dis
import gc
import math
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from types import AsyncGeneratorType, FrameType
from typing import Any
from weakref import WeakSet

from .scheduler import Turn
from .start_order import start_in_order
from .timers import Timer

# The modules in which a task waits for other tasks or for a timer, and not for the world outside.
_COORDINATION = ("asyncio.futures", "asyncio.locks", "asyncio.queues", "asyncio.taskgroups", "asyncio.tasks")

# The modules and packages that implement sleeps and timeouts for their callers.
_TIMEOUTS = ("asyncio.futures", "asyncio.tasks", "asyncio.timeouts", "anyio.", "async_timeout")

# The instructions that throw a value away, or only test its truth.
_NOT_AWAITING = ("POP_TOP", "POP_JUMP", "TO_BOOL", "UNARY_NOT")

# The activity that the running code belongs to, and whether it runs in a step.
_current: contextvars.ContextVar["tuple[Activity, bool] | None"] = contextvars.ContextVar("activity", default=None)


class Activity:
    def __init__(
        self, add_timer: Callable[[Timer], Callable[[], None] | None], is_library: Callable[[FrameType], bool]
    ) -> None:
        """`add_timer` takes over a timer, and returns what to call when it expires."""
        self.add_timer = add_timer
        self.is_library = is_library
        # The handler's unfinished tasks and calls in threads, and whether a step started each.
        self._futures: dict[asyncio.Future[Any], bool] = {}
        # The pending timers that the scheduler hasn't taken over. Each lives as long as its handle is pending.
        self.other_timers: WeakSet[_LoopTimer] = WeakSet()
        # The code of the timer's callback that is running, if any.
        self.firing: object = None

    @contextmanager
    def watching(self, *, is_in_step: bool = False) -> Iterator[None]:
        """Counts everything that the enclosed code starts as part of this activity."""
        token = _current.set((self, is_in_step))
        try:
            yield
        finally:
            _current.reset(token)

    def add(self, future: asyncio.Future[Any], is_in_step: bool = False) -> None:
        self._futures[future] = is_in_step
        future.add_done_callback(self._futures.pop)

    def is_busy(self) -> bool:
        return any(self._can_progress(future, is_in_step) for future, is_in_step in self._futures.items())

    def watch_timers(self, seconds: float) -> Callable[[], bool]:
        """Implements `watch_timers` for the scheduler."""
        noted = [timer for timer in self.other_timers if timer.remaining() < seconds]
        return lambda: any(timer.is_active() for timer in noted)

    def _can_progress(self, future: asyncio.Future[Any], is_in_step: bool) -> bool:
        if future.done():
            return False
        if not isinstance(future, asyncio.Task):
            return True
        # asyncio has no public way to ask what a task is waiting for.
        awaited = getattr(future, "_fut_waiter", None)
        if awaited is None or awaited.done():
            return True
        if isinstance(awaited, Turn):
            return False
        if is_in_step or _is_from_thread(awaited):
            return True
        for frame in reversed(_frames_of(future.get_coro())):
            if _is_in_anyio_task_group(frame):
                # It waits for its tasks. They aren't watched if the code around the group is a library's.
                continue
            if not _module_of(frame).startswith("asyncio."):
                return self.is_library(frame)
            if _module_of(frame) not in _COORDINATION:
                return True
        return False


def watch_loop(loop: Any) -> None:
    """Makes `loop` report the tasks, calls in threads and timers that belong to an activity."""
    if "create_task" in vars(loop):
        return
    loop.create_task = _reporting_futures(loop.create_task, counts_for_libraries=False)
    loop.run_in_executor = _reporting_futures(loop.run_in_executor, counts_for_libraries=True)
    loop.call_at = _reporting_timers(loop, loop.call_at, is_delay=False)
    loop.call_later = _reporting_timers(loop, loop.call_later, is_delay=True)
    loop.call_soon = _delaying_timeouts(loop, loop.call_soon)
    start_in_order(is_in_handler)


def is_in_handler() -> bool:
    return _current.get() is not None


def _is_outside_steps() -> bool:
    """Whether the running code belongs to a handler, but not to one of its steps."""
    activity, is_in_step = _current.get() or (None, False)
    return activity is not None and not is_in_step


def _delaying_timeouts(loop: asyncio.AbstractEventLoop, call_soon: Callable[..., Any]) -> Callable[..., Any]:
    """`asyncio.timeout` sets no timer if its time has already passed, as it can after a stall.

    Outside steps, a replay needs the timer, or else the timeout would beat a stored outcome.
    """

    def call(callback: Callable[..., object], *args: Any, **options: Any) -> Any:
        if getattr(callback, "__module__", None) == "asyncio.timeouts" and _is_outside_steps():
            return loop.call_at(loop.time(), callback, *args, **options)
        return call_soon(callback, *args, **options)

    return call


def is_never_awaited(caller: FrameType) -> bool:
    """Whether the code in `caller` will use the result of its current call in a way that can't be awaiting it."""
    code = caller.f_code.co_code
    for offset in range(caller.f_lasti + 2, len(code), 2):
        instruction = dis.opname[code[offset]]
        if instruction not in ("CACHE", "EXTENDED_ARG"):
            return instruction.startswith(_NOT_AWAITING)
    return False


def _reporting_futures(create: Callable[..., Any], counts_for_libraries: bool) -> Callable[..., Any]:
    def report(*args: Any, **options: Any) -> Any:
        future = create(*args, **options)
        if current := _current.get():
            activity, is_in_step = current
            # A library's task may serve a pool and never end. If the handler needs it, one of its own tasks is busy.
            if counts_for_libraries or not activity.is_library(_caller()):
                activity.add(future, is_in_step)
        return future

    return report


def _reporting_timers(
    loop: asyncio.AbstractEventLoop, schedule: Callable[..., Any], is_delay: bool
) -> Callable[..., Any]:
    def report(time: float, callback: Callable[..., object], *args: Any, **options: Any) -> Any:
        activity, is_in_step = _current.get() or (None, False)
        if activity is None or is_in_step:
            return schedule(time, callback, *args, **options)
        caller = sys._getframe(1)
        if _module_of_callback(callback).startswith(_TIMEOUTS):
            is_reported = not activity.is_library(_caller())
            is_durable = True
        else:
            # asyncio has timers of its own, for example for a TLS handshake, and its `call_later` calls `call_at`.
            is_reported = not _module_of(caller).startswith((__name__, "asyncio.")) and math.isfinite(time)
            # Storing a heartbeat, or the timers of a library's pool, would use up the job's steps.
            is_durable = not activity.is_library(caller) and _code_of(callback) != activity.firing
        if not is_reported:
            return schedule(time, callback, *args, **options)

        deadline = loop.time() + time if is_delay else time
        timer = _LoopTimer(loop, activity, deadline, callback, args, options.get("context"))
        # Before Python 3.12, `wait_for` has the same callback as `wait`.
        timer.leaves_loser = _module_of_callback(callback) == "asyncio.tasks" and caller.f_code.co_name != "wait_for"
        expire = activity.add_timer(timer) if is_durable else timer.fire
        if expire is None:
            return schedule(time, callback, *args, **options)
        if not is_durable:
            activity.other_timers.add(timer)
        timer.handle = schedule(time, expire, **options)
        return timer.handle

    return report


class _LoopTimer:
    handle: asyncio.TimerHandle
    leaves_loser: bool

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        activity: Activity,
        deadline: float,
        callback: Callable[..., object],
        args: tuple[Any, ...],
        context: contextvars.Context | None,
    ) -> None:
        module = _module_of_callback(callback)
        self.is_timeout = module.startswith(_TIMEOUTS) and module != "asyncio.futures"
        self._loop = loop
        self._activity = activity
        self._deadline = deadline
        self._callback = callback
        self._args = args
        # The loop may already have entered the given context when the timer fires, and it can't be entered twice.
        self._context = contextvars.copy_context() if context is None else context.copy()

    def is_active(self) -> bool:
        return not self.handle.cancelled()

    def remaining(self) -> float:
        return max(0.0, self._deadline - self._loop.time())

    def fire(self) -> None:
        self.handle.cancel()
        self._activity.firing = _code_of(self._callback)
        try:
            self._context.run(self._call)
        except Exception as error:
            # This is what the loop does. The scheduler would take the error for its own.
            message = f"Exception in callback {self._callback!r}"
            self._loop.call_exception_handler({"message": message, "exception": error, "handle": self.handle})
        finally:
            self._activity.firing = None

    def _call(self) -> None:
        scope: Any = getattr(self._callback, "__self__", None)
        if _module_of_callback(self._callback).startswith("anyio.") and hasattr(scope, "deadline"):
            # anyio's callback would read the clock, and set another timer.
            scope.deadline = -math.inf
        else:
            self._callback(*self._args)


def _module_of_callback(callback: object) -> str:
    return str(getattr(callback, "__module__", ""))


def _code_of(callback: object) -> object:
    """Returns what stays the same when a callback sets a timer for itself, even through a new lambda or `partial`."""
    function = callback.func if isinstance(callback, partial) else callback
    return getattr(function, "__code__", function)


def _is_in_anyio_task_group(frame: FrameType) -> bool:
    if not _module_of(frame).startswith("anyio.") or frame.f_code.co_name != "__aexit__":
        return False
    return any(base.__name__ == "TaskGroup" for base in type(frame.f_locals.get("self")).__mro__)


def _caller() -> FrameType:
    """Returns the code that has called asyncio, or a library for timeouts."""
    frame = sys._getframe(1)
    while frame.f_back is not None and _module_of(frame).startswith((__name__, "asyncio.", "contextlib", *_TIMEOUTS)):
        frame = frame.f_back
    return frame


def _module_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__", ""))


def _frames_of(coroutine: Any) -> list[FrameType]:
    """Returns the frames of a suspended coroutine and of those that it awaits, the outermost first."""
    frames = []
    while frame := _first_attribute(coroutine, "cr_frame", "gi_frame", "ag_frame"):
        frames.append(frame)
        coroutine = _first_attribute(coroutine, "cr_await", "gi_yieldfrom", "ag_await")
        if type(coroutine).__name__.startswith("async_generator_a"):
            # What `async for` and `async with` await has no attribute for its generator.
            coroutine = next(each for each in gc.get_referents(coroutine) if isinstance(each, AsyncGeneratorType))
    return frames


def _first_attribute(value: object, *names: str) -> Any:
    return next((getattr(value, name) for name in names if hasattr(value, name)), None)


def _is_from_thread(future: asyncio.Future[Any]) -> bool:
    """Whether `asyncio.wrap_future` has made `future`."""
    callbacks = getattr(future, "_callbacks", None) or []
    return any(getattr(callback, "__name__", "") == "_call_check_cancel" for callback, _ in callbacks)

"""Finds the tasks of an async handler that are still running, or have failed without anything noticing."""

import asyncio
import sys
import time
from collections.abc import Callable
from contextvars import ContextVar
from dataclasses import dataclass
from types import FrameType
from typing import Any

from . import leftovers
from .activity import Activity
from .timers import Timer

_checking: ContextVar["CheckedActivity | None"] = ContextVar("checking", default=None)


@dataclass
class Origin:
    # The step whose work has started the future, even if that step has ended.
    step: str | None
    is_applications: bool


class CheckedActivity(Activity):
    """Checks the tasks and the calls in threads that the activity tracks, and any that are passed to `check`."""

    def __init__(
        self,
        add_timer: Callable[[Timer], Callable[[], None] | None],
        is_library: Callable[[FrameType], bool],
        current_step: Callable[[], str | None],
    ) -> None:
        super().__init__(add_timer, is_library)
        self._current_step = current_step
        # The futures that are pending or have failed.
        self.checked: dict[asyncio.Future[Any], Origin] = {}
        # The application's pending tasks and calls in threads, each with its step. The job waits for them.
        self.running: dict[asyncio.Future[Any], str | None] = {}
        # How often a future has been added or has ended.
        self._changes = 0
        self._is_closed = False

    def open(self, task: asyncio.Task[Any]) -> None:
        """Called in the handler's own task, before the handler."""
        _watch_forwarders(task.get_loop())
        _checking.set(self)
        super().add(task)

    def close(self) -> None:
        """Lets asyncio log later failures. It does so when it frees a future, and a pool can keep this object alive."""
        self._is_closed = True
        self.checked.clear()

    def add(self, future: asyncio.Future[Any], is_in_step: bool = False) -> None:
        super().add(future, is_in_step)
        is_applications = leftovers.is_applications(future, self.is_library)
        self.check(future, is_applications)
        if is_applications:
            self.running[future] = self._current_step()
            future.add_done_callback(self.running.pop)

    def check(self, future: asyncio.Future[Any], is_applications: bool = False) -> None:
        if future not in self.checked and not self._is_closed:
            self.checked[future] = Origin(self._current_step(), is_applications)
            self._changes += 1
            future.add_done_callback(self._forget_unless_failed)

    def raise_unnoticed(self, step: str | None = None) -> None:
        """Raises the first exception that nothing has retrieved from the futures of `step`, or from any future."""
        for future, origin in self.checked.items():
            if step in (None, origin.step) and leftovers.is_unretrieved(future):
                future.result()

    async def join(self, select: Callable[[], list[asyncio.Future[Any]]], deadline: float) -> None:
        """Waits until `select` returns no more futures, or until `deadline` in terms of `time.monotonic`."""
        while time.monotonic() < deadline:
            changes = self._changes
            if futures := select():
                await asyncio.wait(futures, timeout=deadline - time.monotonic())
                continue
            # A callback may yet start a task, or pass an exception on to a `gather`, whose own callbacks follow.
            await asyncio.sleep(0)
            await asyncio.sleep(0)
            if changes == self._changes:
                return

    def _forget_unless_failed(self, future: asyncio.Future[Any]) -> None:
        self._changes += 1
        if not leftovers.is_unretrieved(future):
            self.checked.pop(future, None)


def _check_forwarder(future: asyncio.Future[Any]) -> None:
    activity = _checking.get()
    if activity is not None and leftovers.is_applications(future, activity.is_library):
        activity.check(future, is_applications=True)


class _GatheringFuture(asyncio.tasks._GatheringFuture):  # type: ignore[name-defined, misc]
    def __init__(self, *args: Any, **options: Any) -> None:
        super().__init__(*args, **options)
        _check_forwarder(self)


def _watch_forwarders(loop: Any) -> None:
    """`gather` and `shield` retrieve the exception of a task, and pass it on to a future that may never be awaited."""
    if "create_future" in vars(loop):
        return
    create_future = loop.create_future

    def create_and_check() -> Any:
        future = create_future()
        # uvloop's native code can call this without any Python frame below it.
        caller = sys._getframe().f_back
        if caller is not None and caller.f_code is asyncio.shield.__code__:
            _check_forwarder(future)
        return future

    loop.create_future = create_and_check
    asyncio.tasks._GatheringFuture = _GatheringFuture  # type: ignore[attr-defined]

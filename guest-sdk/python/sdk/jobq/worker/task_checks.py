"""Finds the tasks of an async handler that have failed without anything noticing, or that a step has left running."""

import asyncio
import sys
import time
from collections.abc import Callable
from contextvars import ContextVar
from typing import Any

from ..handler.answers import described
from ..workflow import leftovers
from ..workflow.frames import IsLibrary
from ..workflow.step import Try, current_try

_checking: ContextVar["TaskChecks | None"] = ContextVar("checking", default=None)


class TaskChecks:
    """Checks the application's tasks and calls in threads. It skips a library's, which may serve a pool forever."""

    def __init__(self, is_library: IsLibrary) -> None:
        self._is_library = is_library
        # The futures that are pending or have failed, each with the try whose work has started it.
        self._futures: dict[asyncio.Future[Any], Try | None] = {}
        # The pending tasks and calls in threads.
        self._running: dict[asyncio.Future[Any], Try | None] = {}
        self._is_closed = False

    def open(self) -> None:
        """Checks what the calling task starts from now on."""
        _watch(asyncio.get_running_loop())
        _checking.set(self)

    def close(self) -> None:
        """Lets asyncio log later failures. It does so when it frees a future, and a pool can keep this object alive."""
        self._is_closed = True
        self._futures.clear()

    def add(self, future: asyncio.Future[Any], is_work: bool) -> None:
        """Tracks `future`. `is_work` is false for a future that only passes on the outcome of others."""
        if self._is_closed or not leftovers.is_applications(future, self._is_library):
            return
        run = self._futures[future] = current_try.get()
        if is_work:
            self._running[future] = run
        future.add_done_callback(self._forget_unless_failed)

    def raise_unnoticed(self, run: Try | None = None) -> None:
        """Raises the first exception that nothing has retrieved from the futures of `run`, or from any future."""
        for future, origin in self._futures.items():
            if run in (None, origin) and leftovers.is_unretrieved(future):
                future.result()

    def leftovers(self) -> dict[asyncio.Future[Any], str]:
        """Returns the work that stored steps have left running, each with the name of its step."""
        steps = {future: leftovers.stored_step(run) for future, run in self._running.items() if not future.done()}
        return {future: step for future, step in steps.items() if step is not None}

    async def let_finish(self, deadline: float, only_leftovers: bool = True) -> None:
        """Waits for the running work, which may start more, until `deadline` in terms of `time.monotonic`."""
        while (futures := self.leftovers() if only_leftovers else self._running) and time.monotonic() < deadline:
            await asyncio.wait(futures, timeout=deadline - time.monotonic())

    def lost_work(self, error: BaseException | None) -> str | None:
        """Returns why the attempt must not end now, with `error` or else by a suspension."""
        for future, run in self._futures.items():
            is_unhandled = leftovers.is_unretrieved(future) or leftovers.has_led_to(future, error)
            if is_unhandled and (step := leftovers.stored_step(run)):
                return _with_cause(leftovers.failed_late(step), leftovers.exception_of(future))
        for future, step in self.leftovers().items():
            return _with_cause(leftovers.cut_off(step, future), error)
        return None

    def _forget_unless_failed(self, future: asyncio.Future[Any]) -> None:
        self._running.pop(future, None)
        if not leftovers.is_unretrieved(future):
            self._futures.pop(future, None)


def _with_cause(message: str, cause: BaseException | None) -> str:
    return message if cause is None else f"{message}\ncaused by: {described(cause)}"


def _report(future: asyncio.Future[Any], is_work: bool) -> None:
    if checks := _checking.get():
        checks.add(future, is_work)


def _reporting(start: Callable[..., Any]) -> Callable[..., Any]:
    def start_and_report(*args: Any, **options: Any) -> Any:
        future = start(*args, **options)
        _report(future, is_work=True)
        return future

    return start_and_report


class _GatheringFuture(asyncio.tasks._GatheringFuture):  # type: ignore[name-defined, misc]
    def __init__(self, *args: Any, **options: Any) -> None:
        super().__init__(*args, **options)
        _report(self, is_work=False)


def _watch(loop: Any) -> None:
    """`gather` and `shield` retrieve the exception of a task, and pass it on to a future that may never be awaited."""
    if "create_future" in vars(loop):
        return
    create_future = loop.create_future

    def create_and_report() -> Any:
        future = create_future()
        # uvloop's native code can call this without any Python frame below it.
        caller = sys._getframe().f_back
        if caller is not None and caller.f_code is asyncio.shield.__code__:
            _report(future, is_work=False)
        return future

    loop.create_future = create_and_report
    loop.create_task = _reporting(loop.create_task)
    loop.run_in_executor = _reporting(loop.run_in_executor)
    asyncio.tasks._GatheringFuture = _GatheringFuture  # type: ignore[attr-defined]

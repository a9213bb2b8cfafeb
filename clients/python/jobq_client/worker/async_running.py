"""The job object that is passed to an async handler."""

import asyncio
import time
from collections.abc import Awaitable, Callable, Coroutine, Iterable
from contextlib import suppress
from typing import Any

from ..duration import Duration
from ..job_type import P
from ..threads import LoopThread
from ..workflow import leftovers
from ..workflow.wait import FinishedJob
from . import waits
from .async_host import AsyncHost
from .attempt import Attempt
from .base_job import BaseRunningJob
from .reporter import Reporter

# How many seconds before its timeout a job stops waiting for leftover tasks, so that it can still report them.
REPORT_MARGIN = 1


class AsyncRunningJob(BaseRunningJob[P]):
    """The argument of a handler that is defined with `async def`. The type parameter is the type of `payload`.

    Steps, sleeps and waits can be combined through `asyncio.wait`, `gather` and task groups, and every attempt sees the
    same order of events. They race only with each other: while one is pending, asyncio's timers, I/O and threads belong
    inside steps, or else the job is dead. That includes `asyncio.wait_for`; race with `sleep` instead.
    """

    _host: AsyncHost

    def __init__(self, attempt: Attempt, payload: P, reporter: Reporter, io: LoopThread) -> None:
        super().__init__(attempt, payload, AsyncHost(attempt, reporter, io))

    def step(
        self, name: str, work: Callable[[], Awaitable[object] | object], *, tries: int | None = None
    ) -> Coroutine[Any, Any, Any]:
        """Like `RunningJob.step`, but must be awaited. If `work` returns an awaitable, that is awaited.

        The work runs in a task of its own. Cancelling the task that awaits the step cancels the work.
        """
        return self._workflow.async_step(name, work, once=False, tries=tries)

    def step_once(
        self, name: str, work: Callable[[], Awaitable[object] | object], *, tries: int = 1
    ) -> Coroutine[Any, Any, Any]:
        """Like `RunningJob.step_once`, but must be awaited."""
        return self._workflow.async_step(name, work, once=True, tries=tries)

    def patched(self, id: str) -> Coroutine[Any, Any, bool]:
        """Like `RunningJob.patched`, but must be awaited."""
        return self._workflow.async_patched(id)

    def sleep(self, name: str, duration: Duration) -> Coroutine[Any, Any, None]:
        """Like `RunningJob.sleep`, but must be awaited. A suspension cancels the handler's task."""
        return self._workflow.async_wait(waits.sleep(name, duration))

    def wait_for_signal(self, name: str, timeout: Duration | None = None) -> Coroutine[Any, Any, Any]:
        """Like `RunningJob.wait_for_signal`, but must be awaited."""
        return self._workflow.async_wait(waits.signal(name, timeout))

    def wait_for_jobs(self, name: str, ids: Iterable[str]) -> Coroutine[Any, Any, list[FinishedJob]]:
        """Like `RunningJob.wait_for_jobs`, but must be awaited."""
        return self._workflow.async_wait(waits.jobs(name, ids))

    async def _run(self, handler: Callable[["AsyncRunningJob[P]"], Awaitable[object]]) -> object:
        """Runs the handler and finishes its running steps. Raises if any of its tasks has failed unnoticed."""
        checks = self._host.checks
        self._host.package = str(getattr(handler, "__module__", "")).partition(".")[0]
        checks.open()
        try:
            result = await self._workflow.run(lambda: handler(self))
            checks.raise_unnoticed()
        except BaseException as error:
            if self._workflow.error is None:
                await self._refuse_lost_work(error)
            raise
        finally:
            checks.close()
        return result

    async def _refuse_lost_work(self, error: BaseException) -> None:
        """Raises `Fatal` if a retry would skip work that a stored step has left undone."""
        margin = min(REPORT_MARGIN, self._attempt.job.timeout_ms / 10_000)
        deadline = min(time.monotonic() + leftovers.GRACE, self._attempt.deadline - margin)
        with suppress(asyncio.CancelledError):
            await self._host.checks.let_finish(deadline)
        if problem := self._host.checks.lost_work(error):
            raise problem

"""The host of an async handler's workflow, which also checks the work that its steps leave running."""

import asyncio
from collections.abc import Coroutine
from types import FrameType
from typing import Any, TypeVar

from ..threads import LoopThread
from ..workflow.step import Try
from ..workflow.wait import Over, Wait
from .attempt import Attempt
from .daemon_host import DaemonHost
from .report import describe
from .reporter import Reporter
from .task_checks import TaskChecks

T = TypeVar("T")


class AsyncHost(DaemonHost):
    def __init__(self, attempt: Attempt, reporter: Reporter, io: LoopThread) -> None:
        super().__init__(attempt, reporter, io)
        self.checks = TaskChecks(self.is_library)
        self.package = ""
        """The top-level package of the handler, whose code is never taken for a library's."""

    async def wait_for_first(self, waits: list[Wait]) -> Over:
        if problem := self.checks.lost_work(None):
            raise self.abort(describe(problem.__cause__, str(problem)))
        return await super().wait_for_first(waits)

    def raise_unnoticed(self, run: Try) -> None:
        self.checks.raise_unnoticed(run)

    def leftover_tasks(self) -> list[asyncio.Future[Any]]:
        return list(self.checks.leftovers())

    def is_library(self, frame: FrameType) -> bool:
        package = str(frame.f_globals.get("__name__", "")).partition(".")[0]
        return super().is_library(frame) and package != self.package

    def _unwinding(self) -> BaseException:
        return asyncio.CancelledError()

    async def _request(self, request: Coroutine[Any, Any, T]) -> T:
        return await asyncio.wrap_future(self._io.submit(request))

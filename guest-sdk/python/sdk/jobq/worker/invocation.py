"""One call of a handler in a worker, and the report of how it has ended."""

import asyncio
import logging
import threading
import time
from collections.abc import Awaitable
from contextlib import suppress

from ..client.threads import LoopThread
from ..handler.answers import Fatal, Snooze, answer_to
from ..handler.context import Context
from ..handler.function import Handler, encode_result, is_pending
from ..workflow import leftovers
from .attempt import Attempt, current_attempt
from .host import HttpHost
from .report import Report, answered
from .reporter import Reporter

# How many seconds before its timeout a job stops waiting for leftover tasks, so that it can still report them.
REPORT_MARGIN = 1

# How many seconds an attempt waits for the tasks that its handler hasn't awaited.
TASK_GRACE = 2

log = logging.getLogger("jobq")


class Invocation:
    def __init__(self, handler: Handler, attempt: Attempt, reporter: Reporter, io: LoopThread) -> None:
        job = attempt.job
        self.attempt = attempt
        self._handler = handler
        self._host = HttpHost(attempt, handler.module.partition(".")[0], reporter, io)
        self._ctx = Context(job.id, job.type, job.attempt, job.max_attempts, self._host)

    def call(self) -> Report | Awaitable[object]:
        """Returns how the attempt has ended, or what an async handler has returned, for `finish`."""
        try:
            self._enter()
            result = self._handler.call(self.attempt.job.payload, self._ctx)
            return result if is_pending(result) else self._host.completion(encode_result(result, self._ctx))
        except BaseException as error:
            return self._failure(error)

    async def finish(self, pending: Awaitable[object]) -> Report:
        try:
            self._enter()
            result = await self._await_handler(pending)
            return self._host.completion(encode_result(result, self._ctx))
        except BaseException as error:
            return self._failure(error)

    def _enter(self) -> None:
        if self.attempt.cancel_reason:
            raise asyncio.CancelledError
        current_attempt.set(self.attempt)
        self.attempt.thread = threading.get_ident()

    async def _await_handler(self, pending: Awaitable[object]) -> object:
        """Also finishes the handler's running steps and short tasks. Raises if any of its tasks has failed unnoticed."""
        checks = self._host.checks
        checks.open()
        try:
            result = await self._ctx._workflow.run(lambda: pending)
            now = time.monotonic()
            await checks.let_finish(now + min(TASK_GRACE, (self.attempt.deadline - now) / 2), only_leftovers=False)
            self._ctx._workflow.raise_if_stopped()
            checks.raise_unnoticed()
        except BaseException as error:
            if self._ctx._workflow.error is None:
                await self._refuse_lost_work(error)
            raise
        finally:
            checks.close()
        return result

    async def _refuse_lost_work(self, error: BaseException) -> None:
        """Raises `Fatal` if a retry would skip work that a stored step has left undone."""
        margin = min(REPORT_MARGIN, self.attempt.job.timeout_ms / 10_000)
        deadline = min(time.monotonic() + leftovers.GRACE, self.attempt.deadline - margin)
        with suppress(asyncio.CancelledError):
            await self._host.checks.let_finish(deadline)
        if problem := self._host.checks.lost_work(error):
            raise Fatal(problem)

    def _failure(self, error: BaseException) -> Report:
        answer = answer_to(error)
        is_unwinding = self.attempt.cancel_reason or self._ctx._workflow.error is not None
        if not is_unwinding and not isinstance(answer, Snooze):
            log.warning("%s has failed", self.attempt, exc_info=error)
        return answered(answer)

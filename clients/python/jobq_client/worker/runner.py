"""Runs handlers away from the supervisor's loop: blocking ones in threads, and async ones on another loop."""

import asyncio
import contextvars
import logging
import threading
from collections.abc import Callable, Mapping
from concurrent.futures import Future
from contextlib import suppress
from typing import Any, TypeVar

from ..answers import Fatal, Retry, Snooze
from ..threads import DaemonExecutor, LoopThread
from .async_running import AsyncRunningJob
from .attempt import Attempt, current_attempt
from .base_job import BaseRunningJob
from .handler import Handler
from .report import Report, decisive, raised, snoozed
from .reporter import Reporter
from .running import RunningJob

T = TypeVar("T")
J = TypeVar("J", RunningJob, AsyncRunningJob)

log = logging.getLogger("jobq")


class _TrackingExecutor(DaemonExecutor):
    """Remembers which attempt has started each call, because cancelling `asyncio.to_thread` doesn't stop the thread."""

    def __init__(self) -> None:
        super().__init__()
        self._owners: dict[Future[Any], Attempt | None] = {}

    def submit(self, function: Callable[..., T], /, *args: Any, **kwargs: Any) -> Future[T]:
        future = super().submit(function, *args, **kwargs)
        self._owners[future] = current_attempt.get()
        future.add_done_callback(self._owners.pop)
        return future

    async def wait_for_calls_of(self, attempt: Attempt) -> None:
        calls = [asyncio.wrap_future(future) for future, owner in self._owners.copy().items() if owner is attempt]
        await asyncio.gather(*calls, return_exceptions=True)


class Runner:
    """Calls `on_end` on the `io` loop when a handler has really ended, not when it was told to."""

    def __init__(
        self,
        handlers: Mapping[str, Handler],
        threads: int,
        reporter: Reporter,
        io: LoopThread,
        loop: asyncio.AbstractEventLoop | None,
        on_end: Callable[[Attempt, Report], None],
    ) -> None:
        """Async handlers run on `loop`. Without one, they get a loop of their own."""
        self._handlers, self._reporter, self._io, self._on_end = handlers, reporter, io, on_end
        self._threads = DaemonExecutor(threads)
        self._executor = _TrackingExecutor()
        needs_loop = loop is None and any(handler.is_async for handler in handlers.values())
        self._own_loop = LoopThread("jobq-handlers", self._executor) if needs_loop else None
        self._loop = self._own_loop.loop if self._own_loop else loop
        self._tasks: dict[Attempt, asyncio.Task[Report]] = {}

    def start(self, attempt: Attempt) -> None:
        handler = self._handlers[attempt.job.type]
        if handler.is_async and (loop := self._loop):
            attempt.interrupt = lambda: self._on_loop(loop, self._cancel_task, attempt)
            self._on_loop(loop, self._start_task, handler, attempt)
        else:
            self._threads.submit(contextvars.Context().run, self._run_in_thread, handler, attempt)

    def close(self) -> None:
        self._threads.shutdown()
        if self._own_loop:
            self._own_loop.stop()

    def _run_in_thread(self, handler: Handler, attempt: Attempt) -> None:
        job = None
        try:
            job = self._enter(RunningJob, handler, attempt)
            report = job._end(handler.function(job), None)
        except BaseException as error:
            report = _failed(attempt, job, error)
        self._io.call(self._on_end, attempt, report)

    async def _run_in_task(self, handler: Handler, attempt: Attempt) -> Report:
        job = None
        try:
            job = self._enter(AsyncRunningJob, handler, attempt)
            return job._end(await job._run(handler.function), None)
        except BaseException as error:
            return _failed(attempt, job, error)
        finally:
            if attempt.cancel_reason:
                await self._executor.wait_for_calls_of(attempt)

    def _enter(self, kind: type[J], handler: Handler, attempt: Attempt) -> J:
        if attempt.cancel_reason:
            raise asyncio.CancelledError
        current_attempt.set(attempt)
        attempt.thread = threading.get_ident()
        return kind(attempt, handler.decode(attempt.job.payload), self._reporter, self._io)

    def _start_task(self, handler: Handler, attempt: Attempt) -> None:
        def end(task: asyncio.Task[Report]) -> None:
            del self._tasks[attempt]
            # The task can be cancelled before its coroutine starts.
            self._io.call(self._on_end, attempt, snoozed(0) if task.cancelled() else task.result())

        self._tasks[attempt] = asyncio.create_task(self._run_in_task(handler, attempt))
        self._tasks[attempt].add_done_callback(end)

    def _cancel_task(self, attempt: Attempt) -> None:
        if attempt in self._tasks:
            self._tasks[attempt].cancel()

    @staticmethod
    def _on_loop(loop: asyncio.AbstractEventLoop, function: Callable[..., None], *args: object) -> None:
        # If the application has closed its loop, the attempt ends like one that hangs.
        with suppress(RuntimeError):
            loop.call_soon_threadsafe(function, *args)


def _failed(attempt: Attempt, job: BaseRunningJob | None, error: BaseException) -> Report:
    is_unwinding = attempt.cancel_reason or (job is not None and job._workflow.error is not None)
    if not is_unwinding and not isinstance(decisive(error), (Retry, Fatal, Snooze)):
        log.error("%s has failed", attempt, exc_info=(type(error), error, error.__traceback__))
    return raised(error) if job is None else job._end(None, error)

"""Runs handlers away from the supervisor's loop: blocking ones in threads, and async ones on another loop."""

import asyncio
import contextvars
import inspect
from collections.abc import Awaitable, Callable, Mapping
from concurrent.futures import Future
from contextlib import suppress
from typing import Any, TypeVar

from ..client.threads import DaemonExecutor, LoopThread
from ..handler.function import Handler
from ..workflow.loop_watch import watch_new_loops
from .attempt import Attempt, current_attempt
from .invocation import Invocation
from .report import Report, snoozed
from .reporter import Reporter

T = TypeVar("T")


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
        self._handlers = handlers
        self._async_types = {type for type, handler in handlers.items() if inspect.iscoroutinefunction(handler.handle)}
        self._reporter = reporter
        self._io = io
        self._on_end = on_end
        self._threads = DaemonExecutor(threads)
        self._executor = _TrackingExecutor()
        self._own_loop = None
        if loop is None:
            self._own_loop = LoopThread("jobq-handlers", self._executor)
            loop = self._own_loop.loop
        self._loop = loop
        self._tasks: dict[Attempt, asyncio.Task[Report]] = {}
        watch_new_loops()

    def start(self, attempt: Attempt) -> None:
        invocation = Invocation(self._handlers[attempt.job.type], attempt, self._reporter, self._io)
        if attempt.job.type in self._async_types:
            self._continue_on_loop(invocation, None)
        else:
            self._threads.submit(contextvars.Context().run, self._run_in_thread, invocation)

    def close(self) -> None:
        self._threads.shutdown()
        if self._own_loop:
            self._own_loop.stop()

    def _run_in_thread(self, invocation: Invocation) -> None:
        called = invocation.call()
        if isinstance(called, Report):
            self._io.call(self._on_end, invocation.attempt, called)
        else:
            # A decorator has hidden that the handler is async.
            self._continue_on_loop(invocation, called)

    def _continue_on_loop(self, invocation: Invocation, pending: Awaitable[object] | None) -> None:
        attempt = invocation.attempt
        attempt.interrupt = lambda: self._on_loop(self._cancel_task, attempt)
        self._on_loop(self._start_task, invocation, pending)

    def _start_task(self, invocation: Invocation, pending: Awaitable[object] | None) -> None:
        attempt = invocation.attempt

        def end(task: asyncio.Task[Report]) -> None:
            del self._tasks[attempt]
            # The task can be cancelled before its coroutine starts.
            self._io.call(self._on_end, attempt, snoozed(0) if task.cancelled() else task.result())

        self._tasks[attempt] = asyncio.create_task(self._run_in_task(invocation, pending))
        self._tasks[attempt].add_done_callback(end)

    async def _run_in_task(self, invocation: Invocation, pending: Awaitable[object] | None) -> Report:
        try:
            called = invocation.call() if pending is None else pending
            return called if isinstance(called, Report) else await invocation.finish(called)
        finally:
            if invocation.attempt.cancel_reason:
                await self._executor.wait_for_calls_of(invocation.attempt)

    def _cancel_task(self, attempt: Attempt) -> None:
        if attempt in self._tasks:
            self._tasks[attempt].cancel()

    def _on_loop(self, function: Callable[..., None], *args: object) -> None:
        # If the application has closed its loop, the attempt ends like one that hangs.
        with suppress(RuntimeError):
            self._loop.call_soon_threadsafe(function, *args)

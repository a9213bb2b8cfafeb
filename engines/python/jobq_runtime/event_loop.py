"""Runs an `async def` handler.

`asyncio.run` alone would cancel the tasks that the handler leaves behind and only log their exceptions, so the job
would complete without their work.
"""

import asyncio
import logging
import sys
from collections.abc import Awaitable, Coroutine
from typing import Any
from weakref import WeakSet

from jobq.activity import is_in_handler, watch_loop
from jobq.start_order import start_in_order
from jobq.workflow import Workflow

# Seconds after which the log names the tasks that keep the attempt from ending.
REPORT_AFTER = 1

# The functions that pass the exception of a task, or of a thread pool, on to a future of their own.
FORWARDERS = (asyncio.shield.__code__, asyncio.wrap_future.__code__)

# Those futures, and those of `asyncio.gather`. asyncio reports their exceptions only when they are freed, which a
# variable or a reference cycle can prevent.
forwarded: WeakSet[asyncio.Future[Any]] = WeakSet()


class Supervisor:
    """Keeps track of the tasks and callbacks of a loop."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._running: set[asyncio.Task[Any]] = set()
        self._failed: list[asyncio.Task[Any]] = []
        # From callbacks, and from futures that were discarded with an exception, such as that of `asyncio.gather`.
        self._unhandled: list[Exception] = []
        loop.set_task_factory(self._create_task)
        loop.set_exception_handler(self._on_exception)

    async def join(self) -> None:
        """Waits until all tasks have ended, or one has failed unnoticed."""
        while self._running:
            _, pending = await asyncio.wait(self._running, timeout=REPORT_AFTER)
            self.raise_unhandled()
            if pending:
                names = ", ".join(sorted({getattr(task.get_coro(), "__qualname__", "?") for task in pending}))
                logging.getLogger("handler").info("the handler has returned; waiting for its tasks: %s", names)
                await asyncio.wait(pending, return_when=asyncio.FIRST_EXCEPTION)

    def raise_unhandled(self) -> None:
        """Raises the first exception that nobody has retrieved."""
        for task in self._failed:
            if is_unretrieved(task):
                task.result()
        if self._unhandled:
            raise self._unhandled[0]

    def _create_task(self, loop: asyncio.AbstractEventLoop, coroutine: Coroutine, **options: Any) -> asyncio.Task[Any]:
        task = asyncio.Task(coroutine, loop=loop, **options)
        self._running.add(task)
        task.add_done_callback(self._on_done)
        return task

    def _on_done(self, task: asyncio.Task[Any]) -> None:
        self._running.remove(task)
        if is_unretrieved(task):
            self._failed.append(task)

    def _on_exception(self, loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        if ("handle" in context or "future" in context) and isinstance(context.get("exception"), Exception):
            self._unhandled.append(context["exception"])
        else:
            loop.default_exception_handler(context)


def is_unretrieved(future: asyncio.Future[Any]) -> bool:
    """Whether the future has an exception that nobody has asked for. This is the flag behind asyncio's own warning."""
    return future._log_traceback


def raise_forwarded() -> None:
    """Raises an exception that nobody has retrieved from a future that is still alive."""
    for future in forwarded:
        if is_unretrieved(future) and isinstance(error := future.exception(), Exception):
            raise error


def create_future(loop: asyncio.BaseEventLoop) -> asyncio.Future[Any]:
    future = asyncio.Future(loop=loop)
    if sys._getframe(1).f_code in FORWARDERS:
        forwarded.add(future)
    return future


class GatheringFuture(asyncio.tasks._GatheringFuture):
    def __init__(self, children: list[asyncio.Future[Any]], *, loop: asyncio.AbstractEventLoop) -> None:
        super().__init__(children, loop=loop)
        forwarded.add(self)


def run(handling: Awaitable[Any], workflow: Workflow) -> Any:
    async def main() -> Any:
        result = await workflow.supervise(handling)
        await supervisor.join()
        await workflow.drain()
        return result

    with asyncio.Runner() as runner:
        loop = runner.get_loop()
        supervisor = Supervisor(loop)
        # Not `create_task`, or the supervisor would wait for this task too.
        result = loop.run_until_complete(asyncio.Task(main(), loop=loop))
    # Only now, because the last callbacks run while the loop shuts down.
    supervisor.raise_unhandled()
    raise_forwarded()
    return result


def install() -> None:
    """Watches every event loop from the start, including one that a handler runs itself."""
    initialize = asyncio.BaseEventLoop.__init__

    def initialize_and_watch(loop: asyncio.BaseEventLoop) -> None:
        initialize(loop)
        watch_loop(loop)

    asyncio.BaseEventLoop.__init__ = initialize_and_watch
    asyncio.BaseEventLoop.create_future = create_future
    asyncio.tasks._GatheringFuture = GatheringFuture
    # Otherwise every attempt would search all modules for it.
    start_in_order(is_in_handler)

"""Runs an `async def` handler.

`asyncio.run` alone would cancel the tasks that the handler leaves behind and only log their exceptions, so the job
would complete without their work.
"""

import asyncio
import logging
from collections.abc import Awaitable, Coroutine
from typing import Any

from jobq.activity import is_in_handler, watch_loop
from jobq.start_order import start_in_order
from jobq.workflow import Workflow

from . import futures

# Seconds after which the log names the tasks that keep the attempt from ending.
REPORT_AFTER = 1


class Supervisor:
    """Keeps track of the tasks of a loop."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._running: set[asyncio.Task[Any]] = set()
        self._failed: list[asyncio.Task[Any]] = []
        loop.set_task_factory(self._create_task)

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
            if futures.is_unretrieved(task):
                task.result()
        futures.raise_reported()

    def _create_task(self, loop: asyncio.AbstractEventLoop, coroutine: Coroutine, **options: Any) -> asyncio.Task[Any]:
        task = asyncio.Task(coroutine, loop=loop, **options)
        self._running.add(task)
        task.add_done_callback(self._on_done)
        return task

    def _on_done(self, task: asyncio.Task[Any]) -> None:
        self._running.remove(task)
        if futures.is_unretrieved(task):
            self._failed.append(task)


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
    return result


def install() -> None:
    """Watches every event loop from the start, including one that a handler runs itself."""
    initialize = asyncio.BaseEventLoop.__init__

    def initialize_and_watch(loop: asyncio.BaseEventLoop) -> None:
        initialize(loop)
        watch_loop(loop)

    asyncio.BaseEventLoop.__init__ = initialize_and_watch
    futures.install()
    # Otherwise every attempt would search all modules for it.
    start_in_order(is_in_handler)

"""Runs an `async def` handler.

`asyncio.run` alone would cancel the tasks that the handler leaves behind and only log their exceptions, so the job
would complete without their work.
"""

import asyncio
import logging
from collections.abc import Awaitable
from typing import Any

from jobq.activity import is_in_handler, watch_loop
from jobq.start_order import start_in_order
from jobq.workflow import Workflow

from . import futures, stored_steps

# Seconds after which the log names the tasks that keep the attempt from ending.
REPORT_AFTER = 1


class Supervisor:
    """Keeps track of the tasks of a loop."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._running: set[asyncio.Task[Any]] = set()
        futures.task_listeners[loop] = self._add

    async def join(self) -> None:
        """Waits until all tasks have ended, or one has failed and nothing can retrieve its exception."""
        has_reported = False
        while self._running:
            # Not `FIRST_EXCEPTION`, which would count as retrieving the exception.
            pending = (await asyncio.wait(self._running, timeout=REPORT_AFTER))[1]
            futures.raise_reported()
            if pending and not has_reported:
                names = ", ".join(sorted({getattr(task.get_coro(), "__qualname__", "?") for task in pending}))
                logging.getLogger("handler").info("the handler has returned; waiting for its tasks: %s", names)
                has_reported = True

    def is_idle(self) -> bool:
        """Whether no task is running, and no callback is ready to start one."""
        return not self._running and not self._loop._ready

    def _add(self, task: asyncio.Task[Any]) -> None:
        self._running.add(task)
        task.add_done_callback(self._running.remove)


def run(handling: Awaitable[Any], workflow: Workflow) -> Any:
    async def main() -> Any:
        try:
            return await handle_and_join()
        except (Exception, asyncio.CancelledError) as error:
            # Closing the loop cancels the remaining tasks, and would hide that they hadn't ended.
            await stored_steps.let_finish()
            stored_steps.check(error)
            raise

    async def handle_and_join() -> Any:
        supervisor = Supervisor(asyncio.get_running_loop())
        result = await workflow.supervise(handling)
        while True:
            await supervisor.join()
            await workflow.drain()
            if supervisor.is_idle():
                return result
            await asyncio.sleep(0)

    with asyncio.Runner() as runner:
        loop = runner.get_loop()
        # Not `create_task`, which would add the task to the workflow's activity. `supervise` does that.
        result = loop.run_until_complete(asyncio.Task(main(), loop=loop))
    # Only now, because the last callbacks run while the loop shuts down.
    futures.raise_unnoticed()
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

"""Runs an `async def` handler, and what it leaves behind.

`asyncio.run` would cancel the remaining tasks before their requests are sent, and then wait for any that resist.
"""

import asyncio
import time
from collections.abc import Awaitable
from typing import Any

from jobq.workflow.combinators import adapt_combinators
from jobq.workflow.loop_watch import watch_loop
from jobq.workflow.workflow import Workflow

from . import futures, stored_steps
from .grace_period import GracePeriod
from .net import connection, http_connection

# The loop of an async handler. All attempts of an instance share it, because pools and locks are bound to one loop. It
# is never closed or freed, which would only report its remaining tasks as errors.
loop: asyncio.AbstractEventLoop | None = None


def run(handling: Awaitable[Any], workflow: Workflow) -> Any:
    """Returns the result once the handler and its running steps have ended."""
    global loop
    if loop is None:
        loop = asyncio.new_event_loop()
    asyncio.set_event_loop(loop)
    if loop._scheduled:
        # In a process that had kept running, the timers of earlier jobs would have fired by now.
        loop.run_until_complete(run_ready_callbacks())
    try:
        return loop.run_until_complete(workflow.run(lambda: handling))
    except BaseException as error:
        # Cancelling the remaining tasks would hide that they hadn't ended.
        loop.run_until_complete(stored_steps.let_finish())
        stored_steps.check(error)
        loop.run_until_complete(cancel_tasks())
        raise


def finish() -> None:
    """Finishes the ready callbacks, HTTP requests and imminent timers of a handler that has returned."""
    if loop is not None:
        loop.run_until_complete(drain(GracePeriod(loop)))


async def finish_before_suspension() -> None:
    """Lets the imminent timers that steps have set fire."""
    if asyncio.get_running_loop() is loop and (grace := GracePeriod(loop)).has_timer():
        await drain(grace)


def cancel() -> None:
    """Cancels the tasks that remain, in an instance that gets no further attempt."""
    if loop is not None:
        loop.run_until_complete(cancel_tasks())


async def cancel_tasks() -> None:
    """Lets `finally` clauses run, up to their first timer."""
    for task in other_tasks():
        task.cancel()
    await drain()
    if loop._asyncgens:
        asyncio.create_task(loop.shutdown_asyncgens())
        await drain()


async def drain(grace: GracePeriod | None = None) -> None:
    """Returns when no callback is ready, no task can be waiting for an HTTP response, and `grace` has no work."""
    await run_ready_callbacks()
    while (other_tasks() and http_connection.has_open_request()) or (grace and grace.has_work()):
        # Otherwise a request that its task has given up on would count as unsent data.
        loop._selector._selector.expect_data()
        limits = [seconds_to_next_timer(), grace.seconds_left() if grace else None]
        connection.turn(min((limit for limit in limits if limit is not None), default=None))
        await run_ready_callbacks()


async def run_ready_callbacks() -> None:
    """Returns after an iteration of the loop with no other callback, not even one for a socket that was ready."""
    while True:
        was_alone = not loop._ready
        await asyncio.sleep(0)
        if was_alone and not loop._ready:
            return


def seconds_to_next_timer() -> float | None:
    """A request may have a timeout, which must still end it."""
    return max(loop._scheduled[0].when() - time.monotonic(), 0) if loop._scheduled else None


def other_tasks() -> set[asyncio.Task[Any]]:
    return asyncio.all_tasks() - {asyncio.current_task()}


def install() -> None:
    """Watches every event loop from the start, including one that a handler runs itself."""
    initialize = asyncio.BaseEventLoop.__init__

    def initialize_and_watch(loop: asyncio.BaseEventLoop) -> None:
        initialize(loop)
        watch_loop(loop)

    asyncio.BaseEventLoop.__init__ = initialize_and_watch
    futures.install()
    # Otherwise every attempt would search all modules for it.
    adapt_combinators()

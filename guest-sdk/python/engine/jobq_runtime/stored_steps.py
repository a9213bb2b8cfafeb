"""Makes the job dead if work that a stored step has left running fails or is cut off, because no replay repeats it."""

import asyncio
import time
from collections.abc import Iterator
from typing import Any

from jobq.handler.answers import Fatal, described
from jobq.workflow import leftovers
from jobq.workflow.step import Try

from . import futures, lost_work

# The first problem that was found. It ends the attempt even if the handler catches it.
problem: str | None = None


def check(error: BaseException | None = None) -> None:
    """Raises Fatal if the attempt must not end now: with `error`, or else by a suspension."""
    global problem
    if problem is None:
        problem = find_failure(error) or find_unfinished(error)
    if problem is not None:
        lost_work.report(problem)
        raise Fatal(problem) from error


async def let_finish() -> None:
    """Gives the tasks of stored steps some time to end. They may start further tasks."""
    deadline = time.monotonic() + leftovers.GRACE
    while (tasks := [task for task, _ in unfinished()]) and time.monotonic() < deadline:
        await asyncio.wait(tasks, timeout=deadline - time.monotonic())


def find_failure(error: BaseException | None) -> str | None:
    for failure, run in failures(error):
        if name := leftovers.stored_step(run):
            return f"{leftovers.failed_late(name)}\ncaused by: {described(failure)}"
    return None


def failures(error: BaseException | None) -> Iterator[tuple[BaseException, Try | None]]:
    """Yields the exceptions that nothing has handled, each with the try whose work has raised it."""
    yield from futures.reported
    for future in list(futures.watched):
        is_unretrieved = leftovers.is_unretrieved(future)
        ends_attempt = leftovers.has_led_to(future, error)
        if futures.is_applications(future):
            is_lost = is_unretrieved or ends_attempt
        else:
            # A library may yet retrieve the exception, or has passed it on to a later call, as for a broken connection.
            is_lost = is_unretrieved and ends_attempt
        if is_lost:
            yield leftovers.exception_of(future), futures.try_of(future)


def find_unfinished(error: BaseException | None) -> str | None:
    for task, name in unfinished():
        # On a loop that the handler runs itself, a cancelled task may never get to end.
        if not task.cancelling():
            ending = "" if error is None else f"\nthe attempt ended with: {described(error)}"
            return leftovers.cut_off(name, task) + ending
    return None


def unfinished() -> Iterator[tuple[asyncio.Task[Any], str]]:
    """Yields the application's running tasks that stored steps have started, each with the name of its step."""
    for future in list(futures.watched):
        is_running = hasattr(future, "get_coro") and not future.done()
        if not is_running or not futures.is_applications(future):
            continue
        if name := leftovers.stored_step(futures.try_of(future)):
            yield future, name

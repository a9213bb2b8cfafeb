"""What a handler can wait for."""

from collections.abc import Iterable

from .handler.answers import Fatal
from .values.duration import Duration, milliseconds
from .workflow.wait import Wait


def sleep(name: str, time: Duration) -> Wait:
    """A sleep, for `Context.wait_for_first`."""
    return Wait(name, for_ms=milliseconds(time))


def signal(name: str, *, timeout: Duration | None = None) -> Wait:
    """A wait for a signal, for `Context.wait_for_first`."""
    return Wait(name, timeout_ms=None if timeout is None else milliseconds(timeout))


def jobs(name: str, ids: Iterable[str]) -> Wait:
    """A wait for other jobs, for `Context.wait_for_first`."""
    listed = list(ids)
    if isinstance(ids, str) or not all(isinstance(id, str) for id in listed):
        raise Fatal(f"the wait `{name}` needs a list of job ids: write `ctx.wait_for_jobs(name, [id])`")
    return Wait(name, ids=listed)

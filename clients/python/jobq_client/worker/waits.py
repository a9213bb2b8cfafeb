"""What a handler can wait for."""

from collections.abc import Iterable

from ..duration import Duration, milliseconds
from ..workflow.wait import Wait


def sleep(name: str, duration: Duration) -> Wait:
    """A sleep, for `RunningJob.wait_for_first`."""
    return Wait(name, for_ms=milliseconds(duration))


def signal(name: str, timeout: Duration | None = None) -> Wait:
    """A wait for a signal, for `RunningJob.wait_for_first`."""
    return Wait(name, timeout_ms=None if timeout is None else milliseconds(timeout))


def jobs(name: str, ids: Iterable[str]) -> Wait:
    """A wait for other jobs, for `RunningJob.wait_for_first`."""
    listed = list(ids)
    if isinstance(ids, str) or not all(isinstance(id, str) for id in listed):
        raise TypeError("expected a name and a list of job ids: call `job.wait_for_jobs(name, ids)`")
    return Wait(name, ids=listed)

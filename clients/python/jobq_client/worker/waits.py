"""What a handler can wait for, and what the daemon's responses mean to it."""

import json
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Literal

from ..duration import Duration, milliseconds
from ..outcomes import SignalTimeout
from .scheduler import Wait


@dataclass(frozen=True)
class FinishedJob:
    """How an awaited job has ended."""

    id: str
    status: Literal["completed", "dead", "cancelled"]
    result: Any
    """Parsed from JSON. It is `None` unless the job has completed."""
    error: str | None
    """Why the job is dead or cancelled, if that is known."""


@dataclass(frozen=True)
class FirstWait:
    """The wait that was over first."""

    name: str
    value: Any
    """What the call for a single wait would have returned: `None`, the signal's value, or a list of `FinishedJob`."""


@dataclass
class Response:
    suspended: bool
    index: int | None
    value: str | None
    jobs: list[FinishedJob]
    """Each `result` is still JSON text."""
    poll_in_ms: int | None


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


def outcome(wait: Wait, response: Response) -> Any:
    """Returns or raises what the handler gets when `wait` is over."""
    if wait.for_ms is not None:
        return None
    if wait.ids is not None:
        return [FinishedJob(job.id, job.status, json.loads(job.result or "null"), job.error) for job in response.jobs]
    if response.value is None:
        raise SignalTimeout(wait.name)
    return json.loads(response.value)

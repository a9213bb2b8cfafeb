"""What a handler can wait for, and the outcomes."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Literal

from . import steps
from .answers import Fatal
from .duration import Duration, milliseconds, seconds
from .scheduler import Wait

FinalStatus = Literal["completed", "dead", "cancelled"]


class SignalTimeout(Fatal):
    """A signal didn't arrive in time. Uncaught, it is fatal, because a retry would see the same timeout."""

    def __init__(self, signal: str) -> None:
        super().__init__(f"timed out waiting for signal `{signal}`")
        # The name of the signal.
        self.signal = signal


@dataclass(frozen=True)
class FinishedJob:
    """How an awaited job ended."""

    id: str
    status: FinalStatus
    # The parsed result; None if the job didn't complete or returned nothing.
    result: Any
    # Why the job is dead or cancelled, if that is known.
    error: str | None


@dataclass(frozen=True)
class FirstWait:
    """The wait that was over first."""

    name: str
    # What the call for a single wait would have returned: None, the value of the signal, or a list of `FinishedJob`.
    value: Any


def sleep(name: str, time: Duration) -> Wait:
    """A sleep, for `Context.wait_for_first`."""
    return Wait(name, for_ms=milliseconds(seconds(time)))


def signal(name: str, *, timeout: Duration | None = None) -> Wait:
    """A wait for a signal, for `Context.wait_for_first`."""
    return Wait(name, timeout_ms=None if timeout is None else milliseconds(seconds(timeout)))


def jobs(name: str, ids: Iterable[str]) -> Wait:
    """A wait for other jobs, for `Context.wait_for_first`."""
    listed = list(ids)
    if isinstance(ids, str) or not all(isinstance(id, str) for id in listed):
        raise steps.invalid(name, "it needs a list of job ids: write `ctx.wait_for_jobs(name, [id])`")
    return Wait(name, ids=listed)

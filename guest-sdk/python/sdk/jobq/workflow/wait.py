"""Waits and their outcomes."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Literal

from ..handler.answers import Fatal

FinalStatus = Literal["completed", "dead", "cancelled"]


@dataclass(frozen=True)
class Wait:
    """A sleep, or a wait for a signal, for jobs or for a step's next try, as the worker protocol describes it."""

    name: str
    for_ms: int | None = None
    timeout_ms: int | None = None
    ids: list[str] | None = None
    backoff: bool = False

    def is_for_signal(self) -> bool:
        return self.for_ms is None and self.ids is None and not self.backoff


class SignalTimeout(Fatal):
    """A signal didn't arrive in time. Uncaught, it is fatal, because a retry would see the same timeout."""

    def __init__(self, signal: str) -> None:
        super().__init__(f"timed out waiting for signal `{signal}`")
        self.signal = signal
        """The name of the signal."""


# For the `id()` of a job that didn't complete, the function that learns which of its attributes are read.
observers: dict[int, Callable[[str], None]] = {}


@dataclass(frozen=True)
class FinishedJob:
    """How an awaited job has ended."""

    id: str
    status: FinalStatus
    result: Any
    """Parsed from JSON. It is `None` if the job didn't complete or returned nothing.

    If you use the result of a job that didn't complete without reading its `status` or `error`, your job is dead.
    """
    error: str | None
    """Why the job is dead or cancelled, if that is known."""

    def __repr__(self) -> str:
        """Logging a job neither uses nor checks it."""
        return f"FinishedJob({', '.join(f'{name}={value!r}' for name, value in vars(self).items())})"

    # A type checker would take this for a promise that every attribute exists.
    if not TYPE_CHECKING:

        def __getattribute__(self, name):
            if observer := observers.get(id(self)):
                observer(name)
            return object.__getattribute__(self, name)


@dataclass(frozen=True)
class FirstWait:
    """The wait that was over first."""

    name: str
    value: Any
    """What the call for a single wait would have returned: `None`, the signal's value, or a list of `FinishedJob`."""


@dataclass(frozen=True)
class Over:
    """The host's answer if one of several waits is over."""

    index: int
    signal: str | None = None
    """JSON text, unless the wait has timed out or isn't for a signal."""
    jobs: list[FinishedJob] | None = None

    def value_for(self, wait: Wait) -> Any:
        """Returns or raises what the handler gets."""
        if wait.ids is not None:
            return self.jobs
        if not wait.is_for_signal():
            return None
        if self.signal is None:
            raise SignalTimeout(wait.name)
        return json.loads(self.signal)


@dataclass(frozen=True)
class NotOver:
    """The host's answer if no wait is over."""

    poll_in_ms: int

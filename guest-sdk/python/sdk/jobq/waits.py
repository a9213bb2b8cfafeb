"""The outcomes of waiting for a signal or for other jobs."""

from dataclasses import dataclass
from typing import Any, Literal

from .answers import Fatal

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

"""Usage as returned by the daemon."""

from dataclasses import dataclass
from datetime import date


@dataclass(frozen=True)
class Usage:
    """What the attempts of one job type have consumed on one day. An attempt counts on the day on which it ends."""

    day: date
    """In UTC."""
    type: str
    attempts: int
    """The number of attempts, with any outcome."""
    run_ms: float
    """Their total duration, which doesn't include attempts that were lost with their daemon."""
    fuel: int

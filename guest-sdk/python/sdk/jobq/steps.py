"""Errors that prevent a step from running or being stored."""

from dataclasses import dataclass

from .answers import Fatal, Retry
from .failures import StepFailure


@dataclass
class Started:
    """A step that the host has begun."""

    # The JSON text that an earlier attempt stored.
    value: bytes | None = None
    # The failure that an earlier attempt has moved past.
    failure: StepFailure | None = None
    # Earlier attempts that began the step and didn't finish it.
    interrupted: int = 0

    def has_outcome(self) -> bool:
        return self.value is not None or self.failure is not None


class StepRefused(Fatal):
    """The host refuses the name or the value of a step."""


class Interrupted(Fatal):
    """An earlier attempt began a `step_once` and didn't finish it, so its side effects may have happened."""

    def __init__(self, name: str) -> None:
        super().__init__(
            f"step `{name}` was interrupted in an earlier attempt, may have had its effects, and must not be repeated; "
            f"if it had none, `jobq retry ID --from {name}` runs it again"
        )


class LeaseLost(Retry):
    """The attempt no longer owns its job. Whatever it returns has no effect."""

    def __init__(self, name: str) -> None:
        super().__init__(f"this attempt no longer owns its job; step `{name}` was not stored")


def too_large(name: str, limit: int) -> StepRefused:
    return StepRefused(f"step `{name}` would store more than {limit} bytes")


def too_many(name: str, limit: int) -> StepRefused:
    return StepRefused(f"step `{name}` exceeds the limit: a job has at most {limit} steps")


def duplicate(name: str) -> StepRefused:
    return StepRefused(f"step `{name}` was used twice in this attempt; give each its own name, in a loop with step_n")


def invalid(name: str, why: str) -> StepRefused:
    return StepRefused(f"step `{name}` was refused: {why}")

"""The steps that have failed in an attempt, and which of their errors ends it.

The Python client links to this file, so it also runs in workers.
"""

import json
from collections.abc import Iterator
from dataclasses import dataclass

from .rebuild import rebuild
from .snapshot import members_of, snapshot_json, text_of
from .timer_names import is_timer_name

# The host drops details of more than this many bytes.
MAX_DETAILS = 8 << 10

# A chain of causes may contain itself.
MAX_CAUSES = 20


@dataclass
class StepFailure:
    """A failure as the host stores it."""

    message: str
    details: str
    # The step or wait with which the handler went on, if an earlier attempt has moved past the failure.
    caught_by: str | None = None


@dataclass
class FailedStep:
    name: str
    error: BaseException
    is_nested: bool
    caught_by: str | None = None

    def not_caught_again(self) -> str:
        """Explains why the step isn't retried: that could repeat what the handler has done instead."""
        return (
            f"step `{self.name}` failed in an earlier attempt and the handler went on to `{self.caught_by}`, but this "
            "time it didn't; decide by the error's class, message and plain attributes, and not by the clock, or "
            f"return the outcome from the step; `jobq retry ID --from {self.name}` runs the step again"
        )


class Failures:
    """The steps that have failed in one attempt."""

    def __init__(self) -> None:
        self.steps: list[FailedStep] = []
        # The replayed failure that is the handler's latest outcome.
        self._latest: FailedStep | None = None
        # The steps and waits that the handler has reached, and those that it has reached since `_latest`.
        self._reached: set[str] = set()
        self._reactions: set[str] = set()

    def add(self, name: str, error: BaseException, is_nested: bool) -> StepFailure:
        """Records that a step has just failed, and returns what to store."""
        self.steps.append(FailedStep(name, error, is_nested))
        self.move_on()
        message = f"{type(error).__qualname__}: {text_of(error)}".removesuffix(": ")
        return StepFailure(message.encode(errors="replace").decode(), snapshot_json(error, MAX_DETAILS))

    def replay(self, name: str, failure: StepFailure, is_nested: bool) -> BaseException:
        """Records that a step has failed in an earlier attempt, and returns its error."""
        rebuilt = rebuild(json.loads(failure.details or "null"), "error")
        # `isinstance` raises for a value that wasn't stored.
        error: BaseException = rebuilt if issubclass(type(rebuilt), BaseException) else Exception(failure.message)
        self.steps.append(FailedStep(name, error, is_nested, failure.caught_by))
        self._latest = None if is_nested else self.steps[-1]
        self._reactions.clear()
        return error

    def move_on(self) -> None:
        """Records that the handler has got another outcome, or is repeating a step."""
        self._latest = None

    def reach(self, name: str) -> None:
        """Records that the handler has called a step or a wait."""
        self._reached.add(name)
        self._reactions.add(name)

    def handled_differently(self) -> FailedStep | None:
        """Returns the step whose failure the handler has just got again, unless it has gone on as it did before."""
        if self._latest is not None and self.was_left_differently(self._latest):
            return self._latest
        return None

    def replaced_by(self, name: str, interrupted: int) -> FailedStep | None:
        """Like `handled_differently`, for a step that is about to run.

        A retried step that the handler called before it got the failure may have to end before the handler can go on.
        """
        return self.handled_differently() if interrupted == 0 or name in self._reactions else None

    def was_left_differently(self, step: FailedStep) -> bool:
        """Whether the handler hasn't reached the step or wait with which it went on in an earlier attempt."""
        # A timer can be the first thing after a failure, and its name isn't the handler's.
        if step.caught_by is None or is_timer_name(step.caught_by):
            return False
        return step.caught_by not in self._reached

    def behind(self, error: BaseException, depth: int = 0, is_inside_step: bool = False) -> list[FailedStep]:
        """Returns the steps that `error` is the failure of: itself, in a group, or as the cause of `raise … from`.

        A step's own cause isn't included unless it ran inside another step, because the handler has moved past it.
        """
        own = [step for step in self.steps if step.error is error]
        found = [step for step in own if step.is_nested or (not is_inside_step and step is own[-1])]
        causes = [*members_of(error), *([] if error.__cause__ is None else [error.__cause__])]
        for cause in causes if depth < MAX_CAUSES else []:
            found += self.behind(cause, depth + 1, is_inside_step or bool(own))
        return found


def leaves_of(error: BaseException) -> Iterator[BaseException]:
    """Yields `error` or, if it is a group, the exceptions in it and in the groups that it contains."""
    if not (members := members_of(error)):
        yield error
    for member in members:
        yield from leaves_of(member)

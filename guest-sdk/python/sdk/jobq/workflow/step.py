"""Steps, their tries and their outcomes."""

import json
from collections.abc import Callable, Iterator
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Any

from .failure import Failure, StepFailed


@dataclass(frozen=True, eq=False)
class Step:
    name: str
    work: Callable[[], Any]
    parent: "Try | None"
    once: bool
    tries: int | None


@dataclass(eq=False)
class Try:
    """One run of a step's work."""

    step: Step
    earlier: int
    """How many earlier tries have failed or were interrupted."""
    is_running: bool = True
    is_cancelled: bool = False
    is_stored: bool = False
    """Whether its value is stored, so that later attempts skip the step."""
    value: str | None = None
    """What the work has returned, as JSON text."""
    error: BaseException | None = None
    has_nested_steps: bool = False

    def accepts_steps(self) -> bool:
        return self.is_running and not self.is_cancelled


@dataclass(frozen=True)
class Outcome:
    """What is stored for a step: JSON text, or a final failure."""

    stored: str | Failure

    def value_for(self, step: Step) -> Any:
        """Returns or raises what the handler gets."""
        if isinstance(self.stored, Failure):
            raise StepFailed(step.name, self.stored)
        return json.loads(self.stored)


# The try whose work has started the running code, even if that try has ended. A task inherits it.
current_try: ContextVar[Try | None] = ContextVar("current_try", default=None)


def enclosing(run: Try | None) -> Iterator[Try]:
    """Yields `run` and the tries around it, the innermost first."""
    while run is not None:
        yield run
        run = run.step.parent


def name_of(run: Try | None) -> str | None:
    return None if run is None else run.step.name

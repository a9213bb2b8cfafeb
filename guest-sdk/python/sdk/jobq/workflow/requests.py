"""What the handler's tasks have asked the scheduler for."""

import asyncio
import contextvars
from dataclasses import dataclass, field
from typing import Any, Generic, TypeVar

from .step import Step, Try
from .wait import Wait


@dataclass(frozen=True)
class Patch:
    """A call of `patched`."""

    name: str


S = TypeVar("S", Step, Wait, Patch)


@dataclass(eq=False)
class Request(Generic[S]):
    """A task's request for the next try of a step, the end of a wait, or the answer for a patch."""

    subject: S
    parent: Try | None
    answer: asyncio.Future[Any] = field(default_factory=asyncio.Future)
    """What the task awaits. Cancelling the task cancels it."""
    context: contextvars.Context = field(default_factory=contextvars.copy_context)

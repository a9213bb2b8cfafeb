"""What the handler's tasks have asked the scheduler for."""

import asyncio
import contextvars
from dataclasses import dataclass, field
from typing import Any, Generic, TypeVar

from .step import Step, Try
from .wait import Wait

S = TypeVar("S", Step, Wait)


@dataclass(eq=False)
class Request(Generic[S]):
    """A task's request for the next try of a step, or for the end of a wait."""

    subject: S
    parent: Try | None
    answer: asyncio.Future[Any] = field(default_factory=asyncio.Future)
    """What the task awaits. Cancelling the task cancels it."""
    context: contextvars.Context = field(default_factory=contextvars.copy_context)

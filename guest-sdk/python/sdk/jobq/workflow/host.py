"""What a workflow needs from the sandbox, a worker or a test."""

import asyncio
from contextvars import ContextVar
from types import FrameType
from typing import Any, Protocol

from .failure import Failure
from .step import Outcome, Step, Try
from .wait import NotOver, Over, Wait

# Whether the handler has made a call that it doesn't await.
is_blocking = ContextVar("is_blocking", default=False)


class WorkflowHost(Protocol):
    """The first methods are those of the interface `workflow` in wit/handler.wit.

    An async method ends the attempt by raising, or by never returning. While `is_blocking` is set, it must block
    instead of yielding to an event loop.
    """

    async def history(self) -> list[str]: ...

    async def begin(self, step: Step) -> Try | Outcome | None:
        """Begins a try of a step, or returns its outcome. Returns `None` if the next try isn't due yet."""

    async def finish(self, run: Try, value: str) -> None: ...

    async def fail(self, run: Try, error: BaseException) -> Failure | None:
        """Logs and stores the error. Returns the stored failure if it is final."""

    async def wait_for_first(self, waits: list[Wait]) -> Over: ...

    async def poll_waits(self, waits: list[Wait]) -> Over | NotOver: ...

    async def patched(self, id: str, parent: Try | None, is_retired: bool) -> bool:
        """Also stands for `retire-patch`."""

    def reach(self, name: str) -> None: ...

    def abort(self, message: str) -> BaseException:
        """Makes the job dead. If it returns at all, it returns the exception that unwinds the handler."""

    def raise_unnoticed(self, run: Try) -> None:
        """Raises an exception that nothing has retrieved from the tasks and threads that `run` has started."""

    def leftover_tasks(self) -> list[asyncio.Future[Any]]:
        """Returns the application's tasks that stored steps have left running."""

    def is_library(self, frame: FrameType) -> bool:
        """Whether the code belongs to an installed package, and not to the application."""

    def is_handler_thread(self) -> bool: ...

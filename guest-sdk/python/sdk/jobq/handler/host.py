"""What a handler needs from the place where it runs.

There are three implementations: the Python engine's on wit/handler.wit, `worker/host.py` on HTTP, and `fake/host.py`.
"""

from dataclasses import dataclass
from datetime import datetime
from typing import Protocol

from ..http import Request, Response
from ..values.new_job import NewJob
from ..workflow.host import WorkflowHost


@dataclass(frozen=True)
class Details:
    """The properties of a context that most handlers never read. `Context` documents them."""

    enqueued_at: datetime
    scheduled_at: datetime
    started_at: datetime
    timeout: float
    memory_limit: int | None
    fuel_limit: int | None
    traceparent: str | None


class Host(WorkflowHost, Protocol):
    def details(self) -> Details: ...

    def remaining_seconds(self) -> float: ...

    def is_cancelled(self) -> bool: ...

    def progress(self, percent: int, message: str) -> None: ...

    def withhold_result(self, reason: str) -> None: ...

    def enqueue(self, step: str | None, job: NewJob) -> str:
        """Returns the id of a job that belongs to `step`, or else to the attempt. May raise `Refused`."""

    def send(self, request: Request) -> Response:
        """Blocks until the whole response has arrived. Raises `HttpError`."""

"""The state of a claimed job that the supervisor and the handler share."""

import asyncio
import time
from collections import deque
from collections.abc import Callable
from contextvars import ContextVar
from dataclasses import dataclass
from datetime import datetime
from typing import Literal

from ..client.job import Progress

CancelReason = Literal["cancelled", "timed_out", "lost", "stopping", "suspended", "refused"]

# The most log lines that are kept while the daemon is unreachable. Older ones are dropped.
MAX_LINES = 10_000

# The most characters of a log line. Also, a request takes no further line once it has this many.
MAX_LOG_CHARS = 50_000


@dataclass
class Claimed:
    """A job in the response to a claim."""

    id: str
    type: str
    payload: str
    attempt: int
    max_attempts: int
    has_steps: bool
    lease: str
    lease_ms: int
    timeout_ms: int
    created_at: datetime
    scheduled_at: datetime
    traceparent: str | None


class Attempt:
    def __init__(
        self, job: Claimed, on_suspended: Callable[["Attempt"], None], on_aborted: Callable[["Attempt", str], None]
    ) -> None:
        self.job = job
        self._on_suspended = on_suspended
        self._on_aborted = on_aborted
        self.deadline = time.monotonic() + job.timeout_ms / 1000
        """The timeout, or when the lease was lost. A manual cancellation or a suspension doesn't change it."""
        self.cancel_reason: CancelReason | None = None
        self.is_aborted = False
        self.is_over = asyncio.Event()
        """Set together with `cancel_reason`, for the `io` loop."""
        self.interrupt: Callable[[], object] | None = None
        """Cancels the task of an async handler."""
        self.thread: int | None = None
        """The id of the thread that runs the handler."""
        self.lines: deque[dict[str, str]] = deque(maxlen=MAX_LINES)
        self.progress: Progress | None = None
        self.sent_progress: Progress | None = None
        self.sending = asyncio.Lock()
        """Held while log lines are sent, so that none of them arrives after the report."""

    def __str__(self) -> str:
        return f"job {self.job.id} of type {self.job.type}"

    def has_updates(self) -> bool:
        return bool(self.lines) or self.progress is not self.sent_progress

    def restart_timeout(self) -> None:
        """Called when a full disk has refused a write. The daemon does the same, so that no work is repeated."""
        if self.cancel_reason is None:
            self.deadline = time.monotonic() + max(self.job.timeout_ms, self.job.lease_ms) / 1000

    def abort(self, error: str) -> None:
        """Makes the job dead without waiting for the handler. The daemon accepts this even after a suspension."""
        if self.cancel_reason in (None, "suspended") and not self.is_aborted:
            self.is_aborted = True
            self.cancel("refused")
            self._on_aborted(self, error)

    def cancel(self, reason: CancelReason) -> None:
        """Tells the handler to stop. Whatever it returns from now on is discarded."""
        if self.cancel_reason is None:
            self.cancel_reason = reason
            if reason in ("timed_out", "lost"):
                self.deadline = min(self.deadline, time.monotonic())
            self.is_over.set()
            if self.interrupt:
                self.interrupt()
            if reason == "suspended":
                self._on_suspended(self)


current_attempt: ContextVar[Attempt | None] = ContextVar("current_attempt", default=None)

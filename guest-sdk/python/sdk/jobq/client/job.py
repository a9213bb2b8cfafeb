"""Jobs as returned by the daemon."""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Literal

Status = Literal["pending", "running", "completed", "failed", "dead", "cancelled"]


@dataclass(frozen=True)
class Enqueued:
    """The result of enqueueing a job."""

    id: str
    """The id of the new job, or of the existing job that holds its unique key."""
    added: bool
    replaced: bool
    """Whether the job that holds the key was updated with the new payload and due time."""


@dataclass(frozen=True)
class Progress:
    percent: int
    message: str | None


@dataclass(frozen=True)
class Job:
    """The state of a job."""

    id: str
    type: str
    status: Status
    payload: Any
    result: Any
    error: str | None
    priority: int
    attempts: int
    """How many attempts have ended."""
    max_attempts: int | None
    """`None` if the job type's setting applies."""
    created_at: datetime
    scheduled_at: datetime
    started_at: datetime | None
    completed_at: datetime | None
    key: str | None
    group: str | None
    tags: Mapping[str, str]
    progress: Progress | None
    raw: Mapping[str, Any] = field(repr=False)
    """The full response, including `attempts_log`, `changes`, `parents` and `children`."""

    @property
    def has_ended(self) -> bool:
        return self.status in ("completed", "dead", "cancelled")

    @classmethod
    def from_json(cls, raw: Mapping[str, Any]) -> "Job":
        progress = raw["progress"]
        return cls(
            id=raw["id"],
            type=raw["type"],
            status=raw["status"],
            payload=parse_stored(raw["payload"]),
            result=parse_stored(raw["result"]),
            error=raw["error"],
            priority=raw["priority"],
            attempts=raw["attempts"],
            max_attempts=raw["max_attempts"],
            created_at=datetime.fromisoformat(raw["created_at"]),
            scheduled_at=datetime.fromisoformat(raw["scheduled_at"]),
            started_at=raw["started_at"] and datetime.fromisoformat(raw["started_at"]),
            completed_at=raw["completed_at"] and datetime.fromisoformat(raw["completed_at"]),
            key=raw["unique_key"],
            group=raw["group_key"],
            tags=raw["tags"] or {},
            progress=progress and Progress(progress["percent"], progress["message"]),
            raw=raw,
        )


def parse_stored(text: str | None) -> Any:
    """Parses a payload or result.

    Handlers in other languages may return empty text, which is `None`, or other text that isn't JSON, which is kept.
    """
    try:
        return json.loads(text) if text else None
    except ValueError:
        return text

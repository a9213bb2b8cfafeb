"""Jobs that a handler enqueues."""

import secrets
import threading
import time
import uuid

from ..values.new_job import NewJob


class FollowUp:
    """The worker chooses the job's id, so that a step can return it before the job is added."""

    def __init__(self, job: NewJob) -> None:
        self.id = _uuid7()
        self.json = b'{"id":"%s",%s' % (self.id.encode(), job.json[1:])
        """The job as the HTTP API takes it."""


class FollowUps:
    """The jobs of an attempt, by the step that has enqueued them. Any thread may add one."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._by_step: dict[str | None, list[FollowUp]] = {}
        self._uncommitted_ids: set[str] = set()

    def add(self, step: str | None, job: FollowUp) -> None:
        with self._lock:
            self._by_step.setdefault(step, []).append(job)
            self._uncommitted_ids.add(job.id)

    def take(self, step: str | None) -> list[FollowUp]:
        with self._lock:
            return self._by_step.pop(step, [])

    def mark_committed(self, jobs: list[FollowUp]) -> None:
        with self._lock:
            self._uncommitted_ids.difference_update(job.id for job in jobs)

    def has_any_outside_steps(self) -> bool:
        return None in self._by_step

    def first_uncommitted(self, ids: list[str]) -> str | None:
        return next((id for id in ids if id in self._uncommitted_ids), None)


def _uuid7() -> str:
    """Returns a UUID that starts with the time, like those that the daemon generates."""
    milliseconds, version, variant = time.time_ns() // 1_000_000, 7, 0b10
    high = milliseconds << 16 | version << 12 | secrets.randbits(12)
    return str(uuid.UUID(int=high << 64 | variant << 62 | secrets.randbits(62)))

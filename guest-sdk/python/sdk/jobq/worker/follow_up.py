"""Jobs that a handler enqueues."""

import hashlib
import secrets
import threading
import time
import uuid

from ..values.new_job import NewJob
from .attempt import Claimed


class FollowUp:
    """The worker chooses the job's id, so that a step can return it before the job is added."""

    def __init__(self, job: NewJob, id: str) -> None:
        self.id = id
        self.json = b'{"id":"%s",%s' % (self.id.encode(), job.json[1:])
        """The job as the HTTP API takes it."""


class FollowUps:
    """The jobs of an attempt, by the step that has enqueued them. Any thread may add one."""

    def __init__(self, parent: Claimed) -> None:
        self._parent = parent
        self._lock = threading.Lock()
        self._by_step: dict[str | None, list[FollowUp]] = {}
        self._uncommitted_ids: set[str] = set()
        # How many jobs of each type were enqueued outside every step.
        self._outside_steps: dict[str, int] = {}

    def add(self, step: str | None, job: NewJob) -> str:
        """Returns the job's id."""
        with self._lock:
            id = self._next_stable_id(job.type) if step is None else _uuid7(time.time(), secrets.token_bytes(10))
            self._by_step.setdefault(step, []).append(FollowUp(job, id))
            self._uncommitted_ids.add(id)
        return id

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

    def _next_stable_id(self, job_type: str) -> str:
        """Returns an id that is the same in every attempt. A step may pass it on, but only the last one adds the job."""
        number = self._outside_steps.get(job_type, 0)
        self._outside_steps[job_type] = number + 1
        digest = hashlib.sha256(f"{job_type} {number} {self._parent.id}".encode()).digest()
        return _uuid7(self._parent.created_at.timestamp(), digest)


def _uuid7(seconds: float, random: bytes) -> str:
    """Returns a UUID that starts with the time, like those that the daemon generates. It uses ten random bytes."""
    data = bytearray(round(seconds * 1000).to_bytes(6) + random[:10])
    data[6] = 0x70 | data[6] & 0x0F
    data[8] = 0x80 | data[8] & 0x3F
    return str(uuid.UUID(bytes=bytes(data)))

"""Jobs that a handler enqueues."""

import secrets
import time
import uuid

from ..new_job import NewJob


class FollowUp:
    """The worker chooses the job's id, so that a step can return it before the job is added."""

    def __init__(self, job: NewJob) -> None:
        self.id = _uuid7()
        self.json = b'{"id":"%s",%s' % (self.id.encode(), job.json[1:])
        """The job as the HTTP API takes it."""


def _uuid7() -> str:
    """Returns a UUID that starts with the time, like those that the daemon generates."""
    milliseconds, version, variant = time.time_ns() // 1_000_000, 7, 0b10
    high = milliseconds << 16 | version << 12 | secrets.randbits(12)
    return str(uuid.UUID(int=high << 64 | variant << 62 | secrets.randbits(62)))

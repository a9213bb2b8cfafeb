"""The request that carries one or several calls of `enqueue`."""

import secrets
import time
from collections.abc import Sequence
from dataclasses import dataclass, field

from ...errors import ApiError, JobqError
from ...values.new_job import NewJob, json_array
from ..job import Enqueued
from .batcher import MAX_ITEM_BYTES
from .transport import Endpoint, json_as


@dataclass
class Call:
    """A call of `enqueue` or, with `is_bulk`, of `enqueue_many`."""

    jobs: Sequence[NewJob]
    is_bulk: bool
    idempotency_key: str | None
    force: bool
    made_at: float = field(default_factory=time.monotonic)

    def is_batchable(self) -> bool:
        """Keys and dependencies aren't, because on PostgreSQL they may wait for a lock and hold up the others."""
        if self.is_bulk or self.idempotency_key or self.force:
            return False
        job = self.jobs[0]
        return len(job.json) <= MAX_ITEM_BYTES and job.options.keys().isdisjoint(("key", "after", "after_settled"))


@dataclass
class _Bulk:
    jobs: list[Enqueued]


_parse_one = json_as(Enqueued)
_parse_bulk = json_as(_Bulk)


class EnqueueRequest:
    """A POST request. It has an idempotency key, so repeating it adds nothing twice."""

    def __init__(self, endpoint: Endpoint, calls: list[Call]) -> None:
        first = calls[0]
        self._jobs = [job for call in calls for job in call.jobs]
        self._is_bulk = first.is_bulk or len(calls) > 1

        path = "/v1/jobs/bulk" if self._is_bulk else "/v1/jobs"
        query = endpoint.lock_timeout_parameter() + ("&force=true" if first.force else "")
        self.path = f"{path}?{query}"
        self.headers = {"Idempotency-Key": first.idempotency_key or _automatic_key(endpoint.timeout)}
        self.body = json_array(self._jobs) if self._is_bulk else self._jobs[0].json

    def parse(self, body: bytes | None) -> list[Enqueued]:
        results = _parse_bulk(body).jobs if self._is_bulk else [_parse_one(body)]
        if len(results) != len(self._jobs):
            raise ValueError("expected one result for each job")
        return results


def _automatic_key(timeout: float) -> str:
    """Returns a key that is repeated for at most `timeout` seconds. The daemon usually needn't store such a key."""
    return f"jobq-auto:{time.time_ns() // 1_000_000}:{timeout:.0f}:{secrets.token_hex(16)}"


def may_have_added(error: JobqError) -> bool:
    """Whether the jobs of a request may have been added although its last try has failed with `error`."""
    # The daemon would have refused earlier tries of the same request too.
    is_invalid = isinstance(error, ApiError) and error.code in ("bad_request", "too_large")
    return error.outcome_unknown and not is_invalid


def for_caller(error: JobqError, outcome_unknown: bool) -> JobqError:
    """Returns a copy that states the outcome. Callers can't share an exception, because raising it modifies it."""
    outcome = "The job may have been added." if outcome_unknown else "Nothing was added."
    copy = type(error).__new__(type(error), f"{error}\n{outcome}")
    vars(copy).update(vars(error), outcome_unknown=outcome_unknown)
    copy.__cause__ = error.__cause__
    return copy

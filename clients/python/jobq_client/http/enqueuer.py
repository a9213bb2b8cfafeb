"""Enqueues jobs over HTTP, in batches where that doesn't change the outcome of any call."""

import asyncio
import time
import uuid
from collections.abc import Sequence
from concurrent.futures import Future
from dataclasses import dataclass, field

from ..errors import ApiError, ConnectionFailed, DatabaseLocked, JobqError, Unavailable
from ..job import Enqueued
from ..new_job import NewJob, json_array
from .batcher import MAX_ITEM_BYTES, Batcher
from .transport import MIN_TIMEOUT, Transport, json_as

# The most requests in flight for calls that aren't batched.
MAX_UNBATCHED = 32


@dataclass
class Call:
    """A call of `enqueue` or, with `is_bulk`, of `enqueue_many`. Cancelling `future` withdraws it until it is sent."""

    jobs: Sequence[NewJob]
    is_bulk: bool
    idempotency_key: str | None
    force: bool
    future: Future[list[Enqueued]] = field(default_factory=Future)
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


_parse_one, _parse_bulk = json_as(Enqueued), json_as(_Bulk)


class Enqueuer:
    def __init__(self, transport: Transport) -> None:
        self._transport = transport
        self._batcher = Batcher(self._send_batch)
        self._unbatched = asyncio.Semaphore(MAX_UNBATCHED)
        self._tasks: set[asyncio.Task[None]] = set()
        self._outage: JobqError | None = None

    def submit(self, call: Call) -> None:
        if call.is_batchable():
            self._batcher.add(call, len(call.jobs[0].json))
        else:
            self._start_alone(call)

    def _start_alone(self, call: Call) -> None:
        async def send() -> None:
            async with self._unbatched:
                if self._should_send(call):
                    await self._send([call])

        task = asyncio.create_task(send())
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _send_batch(self, calls: list[Call]) -> None:
        if calls := [call for call in calls if self._should_send(call)]:
            await self._send(calls)

    def _should_send(self, call: Call) -> bool:
        """Fails a call that has spent its whole timeout queued behind requests that failed."""
        if not (call.future.running() or call.future.set_running_or_notify_cancel()):
            return False
        if self._outage and time.monotonic() - call.made_at > max(MIN_TIMEOUT, self._transport.endpoint.timeout):
            call.future.set_exception(_for_caller(self._outage, outcome_unknown=False))
            return False
        return True

    async def _send(self, calls: list[Call]) -> None:
        self._outage = None
        try:
            results = iter(await self._post(calls))
        except JobqError as error:
            is_outage = isinstance(error, (ConnectionFailed, Unavailable, DatabaseLocked))
            self._outage = error if is_outage else None
            # The daemon would have refused earlier tries of the same request too.
            is_invalid = isinstance(error, ApiError) and error.code in ("bad_request", "too_large")
            outcome_unknown = error.outcome_unknown and not is_invalid
            for call in calls:
                if len(calls) > 1 and not is_outage and not outcome_unknown:
                    self._start_alone(call)
                else:
                    call.future.set_exception(_for_caller(error, outcome_unknown))
        except Exception as error:
            for call in calls:
                call.future.set_exception(error)
        else:
            for call in calls:
                call.future.set_result([next(results) for _ in call.jobs])

    async def _post(self, calls: list[Call]) -> list[Enqueued]:
        first, jobs = calls[0], [job for call in calls for job in call.jobs]
        is_bulk = first.is_bulk or len(calls) > 1

        def parse(body: bytes | None) -> list[Enqueued]:
            results = _parse_bulk(body).jobs if is_bulk else [_parse_one(body)]
            if len(results) != len(jobs):
                raise ValueError("expected one result for each job")
            return results

        query = self._transport.endpoint.lock_timeout_parameter() + ("&force=true" if first.force else "")
        path, body = ("/v1/jobs/bulk", json_array(jobs)) if is_bulk else ("/v1/jobs", jobs[0].json)
        headers = {"Idempotency-Key": first.idempotency_key or str(uuid.uuid4())}
        return await self._transport.send_with_retries("POST", f"{path}?{query}", body, parse, headers=headers)


def _for_caller(error: JobqError, outcome_unknown: bool) -> JobqError:
    """Returns a copy that states the outcome. Callers can't share an exception, because raising it modifies it."""
    outcome = "The job may have been added." if outcome_unknown else "Nothing was added."
    copy = type(error).__new__(type(error), f"{error}\n{outcome}")
    vars(copy).update(vars(error), outcome_unknown=outcome_unknown)
    copy.__cause__ = error.__cause__
    return copy

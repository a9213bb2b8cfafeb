"""Enqueues jobs from the background thread, in batches where that doesn't change the outcome of any call."""

import asyncio
import time
from concurrent.futures import Future
from typing import NamedTuple

from ...errors import ConnectionFailed, DatabaseLocked, JobqError, Unavailable
from ..job import Enqueued
from .batcher import Batcher
from .enqueue_request import Call, EnqueueRequest, for_caller, may_have_added
from .transport import MIN_TIMEOUT, Transport

# The most requests in flight for calls that aren't batched.
MAX_UNBATCHED = 32


class Pending(NamedTuple):
    """A call and its result. Cancelling `future` withdraws the call until it is sent."""

    call: Call
    future: Future[list[Enqueued]]


class Enqueuer:
    def __init__(self, transport: Transport) -> None:
        self._transport = transport
        self._batcher = Batcher(self._send_batch)
        self._unbatched = asyncio.Semaphore(MAX_UNBATCHED)
        self._tasks: set[asyncio.Task[None]] = set()
        self._outage: JobqError | None = None

    def submit(self, pending: Pending) -> None:
        if pending.call.is_batchable():
            self._batcher.add(pending, len(pending.call.jobs[0].json))
        else:
            self._start_alone(pending)

    def _start_alone(self, pending: Pending) -> None:
        async def send() -> None:
            async with self._unbatched:
                if self._should_send(pending):
                    await self._send([pending])

        task = asyncio.create_task(send())
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _send_batch(self, batch: list[Pending]) -> None:
        if batch := [pending for pending in batch if self._should_send(pending)]:
            await self._send(batch)

    def _should_send(self, pending: Pending) -> bool:
        """Fails a call that has spent its whole timeout queued behind requests that failed."""
        call, future = pending
        if not (future.running() or future.set_running_or_notify_cancel()):
            return False
        if self._outage and time.monotonic() - call.made_at > max(MIN_TIMEOUT, self._transport.endpoint.timeout):
            future.set_exception(for_caller(self._outage, outcome_unknown=False))
            return False
        return True

    async def _send(self, batch: list[Pending]) -> None:
        self._outage = None
        try:
            results = iter(await self._post([pending.call for pending in batch]))
        except JobqError as error:
            is_outage = isinstance(error, (ConnectionFailed, Unavailable, DatabaseLocked))
            self._outage = error if is_outage else None
            outcome_unknown = may_have_added(error)
            for pending in batch:
                if len(batch) > 1 and not is_outage and not outcome_unknown:
                    self._start_alone(pending)
                else:
                    pending.future.set_exception(for_caller(error, outcome_unknown))
        except Exception as error:
            for pending in batch:
                pending.future.set_exception(error)
        else:
            for call, future in batch:
                future.set_result([next(results) for _ in call.jobs])

    async def _post(self, calls: list[Call]) -> list[Enqueued]:
        request = EnqueueRequest(self._transport.endpoint, calls)
        return await self._transport.send_with_retries(
            "POST", request.path, request.body, request.parse, headers=request.headers
        )

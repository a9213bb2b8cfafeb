"""Clients for tests, which record jobs and signals instead of sending them. They need no daemon or database."""

import json
import threading
import uuid
from collections.abc import Awaitable, Callable, Mapping
from concurrent.futures import Future
from dataclasses import dataclass
from typing import Any, TypeVar

from ..client.clients import AsyncClient, BaseClient, Client, check_for_sql
from ..client.http.enqueue_request import Call
from ..client.job import Enqueued
from ..client.new_signal import JobKey, NewSignal, SentSignal
from ..errors import JobqError, api_error
from ..values.job_type import TypeName, job_type_of, name_of
from ..values.new_job import NewJob, json_array
from ..values.validation import validate

T = TypeVar("T")


@dataclass(frozen=True)
class RecordedJob:
    id: str
    type: str
    payload: Any
    """The payload as an untyped handler would get it: encoded as JSON, then parsed."""
    options: Mapping[str, Any]
    """The `JobOptions` that were passed, with durations in milliseconds and refs replaced by ids."""


@dataclass(frozen=True)
class RecordedSignal:
    job: str | JobKey
    """The id, or the key with the name of its type."""
    name: str
    value: Any
    """The value as the handler would get it: encoded as JSON, then parsed."""


class _Recorder(BaseClient):
    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.jobs: list[RecordedJob] = []
        """The enqueued jobs, oldest first. They never run, so each holds its unique key until `clear`."""
        self.signals: list[RecordedSignal] = []
        """The signals without duplicates, oldest first. Their jobs don't have to be in `jobs`."""
        self._replays: dict[str, tuple[bytes, list[Enqueued]]] = {}
        self._lock = threading.Lock()

    def payloads(self, type: TypeName[T]) -> list[T]:
        """Returns the payloads of the jobs of one type, oldest first. A `JobType` or a module also decodes them."""
        payloads = [job.payload for job in self.jobs if job.type == name_of(type)]
        return payloads if isinstance(type, str) else [job_type_of(type).decode(json.dumps(each)) for each in payloads]

    def clear(self) -> None:
        """Forgets all jobs, signals and idempotency keys."""
        self.jobs.clear()
        self.signals.clear()
        self._replays.clear()

    def _record(self, call: Call, connection: object) -> list[Enqueued]:
        if connection is None:
            validate(call.jobs, by_sql=False)
        else:
            check_for_sql(call)
        key = call.idempotency_key or str(uuid.uuid4())
        body = json_array(call.jobs)
        with self._lock:
            if key not in self._replays:
                refs: dict[str | None, str] = {}
                self._replays[key] = body, [self._record_job(job, refs) for job in call.jobs]
            first_body, results = self._replays[key]
        if first_body != body:
            raise api_error(409, {"code": "key_conflict", "detail": f"`{key}` was used for a different request"})
        return results

    def _record_job(self, job: NewJob, refs: dict[str | None, str]) -> Enqueued:
        options = dict(job.options)
        key = options.get("key")
        for name in options.keys() & {"after", "after_settled"}:
            options[name] = [refs.get(parent, parent) for parent in options[name]]
        holder = self._holder(JobKey(job.type, key)) if key else None
        id = refs[job.ref] = holder.id if holder else str(uuid.uuid4())
        recorded = RecordedJob(id, job.type, json.loads(job.payload), options)
        if holder is None:
            self.jobs.append(recorded)
        elif options.get("replace"):
            if holder.payload != recorded.payload:
                self.signals[:] = [sent for sent in self.signals if self._id_of(sent.job) != id]
            self.jobs[self.jobs.index(holder)] = recorded
        return Enqueued(id, added=holder is None, replaced=bool(holder and options.get("replace")))

    def _record_signal(self, signal: NewSignal) -> SentSignal:
        job = signal.target.get("id") or JobKey(**signal.target)
        with self._lock:
            id = self._id_of(job)
            value = json.loads(signal.value)
            earlier = [sent.value for sent in self.signals if (self._id_of(sent.job), sent.name) == (id, signal.name)]
            if not earlier:
                self.signals.append(RecordedSignal(job, signal.name, value))
            elif json.dumps(earlier[0]) != json.dumps(value):
                detail = f"job {id} already has the signal `{signal.name}`, with another value"
                raise api_error(409, {"code": "conflicting_signal", "detail": detail})
        return SentSignal(id, signal.name, duplicate=bool(earlier))

    def _id_of(self, job: str | JobKey) -> str:
        """A key that no recorded job holds stands for a job with the id `TYPE:KEY`."""
        if isinstance(job, str):
            return job
        return holder.id if (holder := self._holder(job)) else f"{job.type}:{job.key}"

    def _holder(self, key: JobKey) -> RecordedJob | None:
        return next((job for job in self.jobs if (job.type, job.options.get("key")) == (key.type, key.key)), None)

    def _run(self, operation: Callable[..., Awaitable[T]], *args: object) -> Future[T]:
        raise JobqError("a recording client can only enqueue jobs and send signals: use a real client and daemon")


class RecordingClient(_Recorder, Client):
    """A `Client` that validates and encodes jobs and signals, and appends them to `jobs` or `signals`.

    It never uses a `connection`.
    """

    def _add(self, call: Call, connection: object) -> list[Enqueued]:
        return self._record(call, connection)

    def _deliver(self, signal: NewSignal, connection: object) -> SentSignal:
        return self._record_signal(signal)


class AsyncRecordingClient(_Recorder, AsyncClient):
    """The `AsyncClient` counterpart of `RecordingClient`."""

    async def _add(self, call: Call, connection: object) -> list[Enqueued]:
        return self._record(call, connection)

    async def _deliver(self, signal: NewSignal, connection: object) -> SentSignal:
        return self._record_signal(signal)

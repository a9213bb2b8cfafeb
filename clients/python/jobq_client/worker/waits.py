"""The requests that make a job wait, and what their responses mean to the handler."""

import json
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Generic, Literal, TypeVar

from ..duration import Duration, milliseconds
from ..http.transport import json_as
from ..outcomes import SignalTimeout

T = TypeVar("T")


@dataclass(frozen=True)
class FinishedJob:
    """How an awaited job has ended."""

    id: str
    status: Literal["completed", "dead", "cancelled"]
    result: Any
    """Parsed from JSON. It is `None` unless the job has completed."""
    error: str | None
    """Why the job is dead or cancelled, if that is known."""


@dataclass
class Response:
    suspended: bool


@dataclass
class _SignalResponse(Response):
    value: str | None


@dataclass
class _JobsResponse(Response):
    jobs: list[FinishedJob]
    """Each `result` is still JSON text."""


@dataclass(frozen=True)
class Wait(Generic[T]):
    name: str
    action: str
    """The path below `/v1/work/step`."""
    fields: Mapping[str, Any]
    parse: Callable[[bytes | None], Response]
    outcome: Callable[[Any], T]
    """Returns or raises what the handler gets for a response that doesn't suspend the job."""


_parse_sleep, _parse_signal, _parse_jobs = json_as(Response), json_as(_SignalResponse), json_as(_JobsResponse)


def sleep(name: str, duration: Duration) -> Wait[None]:
    return Wait(name, "sleep", {"for_ms": milliseconds(duration)}, _parse_sleep, lambda _: None)


def for_signal(name: str, timeout: Duration | None) -> Wait[Any]:
    def outcome(response: _SignalResponse) -> Any:
        if response.value is None:
            raise SignalTimeout(name)
        return json.loads(response.value)

    fields = {} if timeout is None else {"timeout_ms": milliseconds(timeout)}
    return Wait(name, "wait-for-signal", fields, _parse_signal, outcome)


def for_jobs(name: str, ids: Iterable[str]) -> Wait[list[FinishedJob]]:
    def outcome(response: _JobsResponse) -> list[FinishedJob]:
        return [FinishedJob(job.id, job.status, json.loads(job.result or "null"), job.error) for job in response.jobs]

    listed = list(ids)
    if isinstance(ids, str) or not all(isinstance(id, str) for id in listed):
        raise TypeError("expected a name and a list of job ids: call `job.wait_for_jobs(name, ids)`")
    return Wait(name, "wait-for-jobs", {"ids": listed}, _parse_jobs, outcome)

"""What can go wrong with a request. Each `code` of the HTTP API has a class."""

import json
from typing import Any

from .job import Job


class JobqError(Exception):
    """Base class of all errors of this package."""


class ConnectionFailed(JobqError):
    """The daemon didn't respond: it doesn't run, or the network is down."""


class WaitTimeout(JobqError, TimeoutError):
    """The job has not ended in time. It goes on."""


class JobFailed(JobqError):
    """The job that was waited for is dead or was cancelled."""

    def __init__(self, job: Job) -> None:
        super().__init__(f"job {job.id} is {job.status}: {job.error}")
        self.job = job


class ApiError(JobqError):
    """The daemon refused the request."""

    def __init__(self, status: int, problem: dict[str, Any], retry_after: float | None = None) -> None:
        detail, hint = problem.get("detail") or f"HTTP status {status}", problem.get("hint")
        items = "".join(f"\n  job {item['index']}: {item['detail']}" for item in problem.get("errors", []))
        super().__init__(f"{detail}{items}" + (f" ({hint})" if hint else ""))
        self.status = status
        self.code: str = problem.get("code", "")
        self.detail: str = detail
        self.hint: str | None = hint
        # Of many jobs, those that are wrong: `index` from 0, and `detail`.
        self.errors: list[dict[str, Any]] = problem.get("errors", [])
        # Seconds until it is worth trying again.
        self.retry_after = retry_after


class BadRequest(ApiError):
    """A field or a value is wrong; the message names it."""


class Unauthorized(ApiError):
    """The token is missing or unknown."""


class Forbidden(ApiError):
    """The token doesn't allow this, or the daemon isn't known by the name in the URL."""


class NotFound(ApiError):
    """There is no such job."""


class WrongState(ApiError):
    """The state of the job forbids it."""


class KeyConflict(ApiError):
    """The idempotency key was used for another request."""


class LeaseLost(ApiError):
    """The attempt is over: its job was cancelled, has timed out, or runs elsewhere."""


class TooLarge(ApiError):
    """The payload or the result is too long."""


class TooManyRequests(ApiError):
    """Too many jobs wait; see `retry_after`."""


class Unavailable(ApiError):
    """Not now: the daemon is stopping, its disk is full, or its database has failed; see `retry_after`."""


_BY_CODE: dict[str, type[ApiError]] = {
    "bad_request": BadRequest,
    "unauthorized": Unauthorized,
    "forbidden": Forbidden,
    "not_found": NotFound,
    "wrong_state": WrongState,
    "key_conflict": KeyConflict,
    "lease_lost": LeaseLost,
    "too_large": TooLarge,
    "too_many_requests": TooManyRequests,
    "timeout": Unavailable,
}


def api_error(status: int, body: bytes, retry_after: str | None) -> ApiError:
    """The error of a response. A proxy may respond with something other than JSON."""
    try:
        problem = json.loads(body)
    except ValueError:
        problem = None
    if not isinstance(problem, dict):
        problem = {}
    wait = float(retry_after) if retry_after and retry_after.isdecimal() else None
    kind = _BY_CODE.get(problem.get("code", ""), Unavailable if status >= 500 else ApiError)
    return kind(status, problem, wait)

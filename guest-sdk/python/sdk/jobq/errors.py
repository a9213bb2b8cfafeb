"""The exceptions of the clients and the worker. Each error `code` of the HTTP API has a class."""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from .client.job import Job


class JobqError(Exception):
    """Base class for this package's errors."""

    outcome_unknown = False
    """Whether the request may have taken effect despite the error."""

    @property
    def may_have_been_added(self) -> bool:
        """After `enqueue`, `enqueue_many` or `send_signal` fails: false if nothing was added, true if unknown."""
        return self.outcome_unknown


class EncodingError(JobqError, TypeError, ValueError):
    """A value can't be encoded as JSON, or a payload doesn't match its declared type."""


class QueueNotFound(JobqError):
    """The database passed as `connection=` doesn't contain the queue's table."""


class ConnectionFailed(JobqError):
    """The daemon didn't respond: it isn't running, or the network is down."""


class UnexpectedResponse(ConnectionFailed):
    """Something other than the daemon responded, such as a proxy with a redirect or a login page."""

    def __init__(self, message: str, status: int) -> None:
        super().__init__(message)
        self.status = status


class Suspended(BaseException):
    """Unwinds a worker's `def` handler whose attempt is over. `except Exception` doesn't catch it."""


class WaitTimeout(JobqError, TimeoutError):
    """The job didn't finish in time. It isn't cancelled."""


class JobFailed(JobqError):
    """The awaited job is dead or was cancelled."""

    def __init__(self, job: "Job") -> None:
        super().__init__(f"job {job.id} is {job.status}: {job.error}")
        self.job = job


class ApiError(JobqError):
    """The request was refused."""

    def __init__(self, status: int, problem: Mapping[str, Any], retry_after: float | None = None) -> None:
        self.status = status
        self.code: str = problem.get("code", "")
        """The error code of the HTTP API. It is empty if a proxy responded instead of the daemon."""
        self.detail: str = problem.get("detail") or f"HTTP status {status}"
        self.hint: str | None = problem.get("hint")
        self.errors: list[dict[str, Any]] = problem.get("errors") or []
        """The invalid jobs of a bulk request, each with its `index` (from 0) and `detail`."""
        self.types: list[str] = problem.get("types") or []
        """The job types for which a claim was refused."""
        self.retry_after = retry_after
        """Seconds to wait before trying again."""
        items = "".join(f"\n  job {item['index']}: {item['detail']}" for item in self.errors)
        super().__init__(f"{self.detail}{items}" + (f" ({self.hint})" if self.hint else ""))


class BadRequest(ApiError):
    """A field or a value is invalid. The message names it."""


class Unauthorized(ApiError):
    """The token is missing or unknown."""


class Forbidden(ApiError):
    """The token doesn't allow this, or the host name in the URL isn't one of the daemon's `hosts`."""


class OverCeiling(Forbidden):
    """The deployment asks for more than its ceiling allows. The message names the key and its bound."""


class NotFound(ApiError):
    """There is no such job, job type, version, schedule or tenant."""


class WrongState(ApiError):
    """The state of the job, job type, schedule or tenant doesn't allow this."""


class JobFinished(WrongState):
    """The signal was refused because its job has completed or was cancelled."""


class ConflictingSignal(WrongState):
    """The job already has this signal, with another value."""


class SignalTooLate(WrongState):
    """The signal was refused because the job's wait for it has timed out."""


class TooManySignals(WrongState):
    """The signal was refused because its job already has the maximum number of signals."""


class KeyConflict(ApiError):
    """The idempotency key was used for a different request."""


class LeaseLost(ApiError):
    """The attempt is over: the job was cancelled, has timed out, has broken a rule, or is running elsewhere."""


class InvalidCode(ApiError):
    """The code of a deployment doesn't load."""


class NoSecretKey(ApiError):
    """The daemon has no key for secrets, or not the one that the stored secrets were encrypted with."""


class PreconditionFailed(ApiError):
    """`if_match` isn't the digest of the type's newest version."""


class TooLarge(ApiError):
    """The payload, the result, the value of a signal or the code of a deployment is too large."""


class TooManyRequests(ApiError):
    """Too many jobs are waiting. See `retry_after`."""


class Unavailable(ApiError):
    """The daemon is stopping, its disk is full, or its database has failed. See `retry_after`."""


class DatabaseLocked(ApiError):
    """A connection holds SQLite's write lock, possibly the caller's own. The request won't be carried out later."""


_BY_CODE: dict[str, type[ApiError]] = {
    "bad_request": BadRequest,
    "unauthorized": Unauthorized,
    "forbidden": Forbidden,
    "over_ceiling": OverCeiling,
    "not_found": NotFound,
    "wrong_state": WrongState,
    "job_finished": JobFinished,
    "conflicting_signal": ConflictingSignal,
    "signal_timed_out": SignalTooLate,
    "too_many_signals": TooManySignals,
    "ambiguous_signal": WrongState,
    "suspended": WrongState,
    "key_conflict": KeyConflict,
    "lease_lost": LeaseLost,
    "step_refused": LeaseLost,
    "invalid_code": InvalidCode,
    "no_secret_key": NoSecretKey,
    "precondition_failed": PreconditionFailed,
    "database_locked": DatabaseLocked,
}

# These statuses mean the same when a proxy sends them.
_BY_STATUS: dict[int, type[ApiError]] = {408: Unavailable, 413: TooLarge, 429: TooManyRequests}


def api_error(status: int, problem: Mapping[str, Any], retry_after: float | None = None) -> ApiError:
    """Returns the error for a response. `problem` is empty if the response came from a proxy."""
    if problem.get("code") == "database_locked":
        hint = "commit or roll back your transaction first, or pass it to `enqueue` or `send_signal` as `connection=`"
        problem = {**problem, "hint": hint}
    by_status = Unavailable if status >= 500 else _BY_STATUS.get(status, ApiError)
    error = _BY_CODE.get(problem.get("code", ""), by_status)(status, problem, retry_after)
    # A proxy may have forwarded the request before it gave up, or may have rejected the daemon's response.
    is_refusal = isinstance(error, (TooLarge, DatabaseLocked)) or (error.code != "" and status < 500)
    error.outcome_unknown = not is_refusal
    return error

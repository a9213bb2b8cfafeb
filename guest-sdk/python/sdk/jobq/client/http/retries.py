"""Decides whether and when a failed request is repeated."""

import time

from ...errors import ConnectionFailed, JobqError, Unavailable, UnexpectedResponse
from .backoff import delays


class Retries:
    """The tries of one request. They go on for `timeout` seconds while the daemon is unreachable or unavailable."""

    def __init__(self, timeout: float) -> None:
        self._deadline = time.monotonic() + timeout
        self._backoff = delays(max_delay=1)
        self._outcome_unknown = False

    def time_left(self) -> float:
        return self._deadline - time.monotonic()

    def delay_after(self, error: JobqError) -> float | None:
        """Returns the seconds to wait before the next try, or `None` to give up.

        If an earlier try may have taken effect, this sets the error's `outcome_unknown`.
        """
        self._outcome_unknown = self._outcome_unknown or error.outcome_unknown
        error.outcome_unknown = self._outcome_unknown

        is_redirect = isinstance(error, UnexpectedResponse) and error.status >= 300
        if is_redirect or not isinstance(error, (ConnectionFailed, Unavailable)):
            return None
        delay = max(next(self._backoff), getattr(error, "retry_after", None) or 0)
        return delay if delay <= self.time_left() else None

"""Turns everything but the expected response into an error, however the request was sent."""

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, TypeVar

import msgspec

from ...errors import ConnectionFailed, UnexpectedResponse, api_error
from ...values.encoding import Confidential

T = TypeVar("T")


@dataclass
class Response:
    url: str
    """The daemon's address, without the path of the request."""
    status: int
    headers: Mapping[str, str]
    """They are looked up by their lowercase names."""
    body: bytes

    def result(self, parse: Callable[[bytes | None], T], *, is_confidential: bool = False) -> T:
        """Parses a successful response, and raises a `JobqError` for any other.

        `parse` gets the body, or `None` for status 204. `is_confidential` says that the request contained secrets.
        """
        if self.status >= 400:
            wait = self.headers.get("retry-after", "")
            raise api_error(self.status, self._problem(), float(wait) if wait.isdecimal() else None)
        if 200 <= self.status < 300:
            try:
                return parse(None if self.status == 204 else self.body)
            except (ValueError, LookupError, TypeError, msgspec.MsgspecError):
                # Whatever has responded may be echoing the request.
                shown = Confidential(self.body) if is_confidential else self.body[:80]
                what = f"responded with status {self.status} and {shown!r}, which is not a jobq daemon's response"
        else:
            what = f"redirects to {self.headers.get('location')} (status {self.status}), and redirects aren't followed"
        error = UnexpectedResponse(f"{self.url} {what}. Check the URL and any proxy in between.", self.status)
        error.outcome_unknown = True
        raise error

    def _problem(self) -> dict[str, Any]:
        """Parses the daemon's description of an error. Returns `{}` for a proxy's error page."""
        media_type = self.headers.get("content-type", "").partition(";")[0].strip().lower()
        try:
            problem = json.loads(self.body) if media_type == "application/problem+json" else None
        except ValueError:
            return {}
        return problem if isinstance(problem, dict) and isinstance(problem.get("code"), str) else {}


def no_response(url: str, reason: str, *, was_sent: bool, may_be_locked: bool) -> ConnectionFailed:
    """Returns the error for a request that got no response. `may_be_locked` says that a write has timed out."""
    question = "Is the daemon running, and is that its address (JOBQ_URL)?"
    if was_sent and may_be_locked:
        question = "Does an open transaction, possibly your own, hold SQLite's write lock?"
        question += " If not, check the daemon and the network."
    error = ConnectionFailed(f"no response from {url}: {reason}. {question}")
    error.outcome_unknown = was_sent
    return error

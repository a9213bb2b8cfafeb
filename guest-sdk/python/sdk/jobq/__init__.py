"""What a handler can use. Nothing here needs WebAssembly, so handlers can be tested natively; see `jobq.testing`."""

from .answers import Answer, Fatal, Retry, RetryAfter, Snooze
from .context import Context, FollowUp, Refused
from .http import HttpError, Request, Response, StatusError

__all__ = [
    "Answer",
    "Context",
    "Fatal",
    "FollowUp",
    "HttpError",
    "Refused",
    "Request",
    "Response",
    "Retry",
    "RetryAfter",
    "Snooze",
    "StatusError",
]

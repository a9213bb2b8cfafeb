"""The handler API.

A handler is a module that defines `handle(payload)` or `handle(payload, ctx)`, where `ctx` is a `Context`.
Nothing here needs WebAssembly, so handlers can be tested natively; see `jobq.testing`.
"""

import sys

if sys.version_info < (3, 11):
    raise ImportError(f"jobq needs Python 3.11 or newer, not {sys.version.split()[0]}")

from . import waits
from .answers import Answer, Fatal, Retry, RetryAfter, Snooze
from .context import Context
from .follow_up import JobOptions, Refused
from .http import HttpError, Request, Response, StatusError
from .workflow.failure import StepFailed
from .workflow.wait import FinishedJob, FirstWait, SignalTimeout

__all__ = [
    "Answer",
    "Context",
    "Fatal",
    "FinishedJob",
    "FirstWait",
    "HttpError",
    "JobOptions",
    "Refused",
    "Request",
    "Response",
    "Retry",
    "RetryAfter",
    "SignalTimeout",
    "Snooze",
    "StatusError",
    "StepFailed",
    "waits",
]

"""Write, enqueue and run jobq jobs.

A handler is a module that defines `handle(payload)` or `handle(payload, ctx)`, where `ctx` is a `Context`. The same
module runs in the sandbox, in `python -m jobq worker`, and in tests with `jobq.testing`. A `Client` enqueues jobs.
"""

import sys

from . import http, waits
from .client.deployment import DeployedType, DeployedVersion, Deployment, DeployResult
from .client.job import Enqueued, Job, Progress
from .client.new_signal import JobKey, SentSignal
from .client.schedule import Schedule, ScheduleOptions
from .client.tenant import Tenant
from .client.usage import Usage
from .errors import (
    ApiError,
    BadRequest,
    ConflictingSignal,
    ConnectionFailed,
    DatabaseLocked,
    EncodingError,
    Forbidden,
    InvalidCode,
    JobFailed,
    JobFinished,
    JobqError,
    KeyConflict,
    LeaseLost,
    NoSecretKey,
    NotFound,
    OverCeiling,
    PreconditionFailed,
    QueueNotFound,
    SignalTooLate,
    Suspended,
    TooLarge,
    TooManyRequests,
    TooManySignals,
    Unauthorized,
    Unavailable,
    UnexpectedResponse,
    WaitTimeout,
    WrongState,
)
from .handler.answers import Answer, Fatal, Retry, RetryAfter, Snooze
from .handler.context import Context, Refused
from .http import HttpError, Request, Response, StatusError
from .values.job_type import JobType
from .values.new_job import JobOptions, NewJob
from .workflow.failure import StepFailed
from .workflow.wait import FinishedJob, FirstWait, SignalTimeout

if sys.platform == "wasi":
    from .unavailable import AsyncClient, Client, Worker
else:
    from .client.clients import AsyncClient, Client
    from .worker.worker import Worker

__all__ = [
    "Answer",
    "ApiError",
    "AsyncClient",
    "BadRequest",
    "Client",
    "ConflictingSignal",
    "ConnectionFailed",
    "Context",
    "DatabaseLocked",
    "DeployResult",
    "DeployedType",
    "DeployedVersion",
    "Deployment",
    "EncodingError",
    "Enqueued",
    "Fatal",
    "FinishedJob",
    "FirstWait",
    "Forbidden",
    "HttpError",
    "InvalidCode",
    "Job",
    "JobFailed",
    "JobFinished",
    "JobKey",
    "JobOptions",
    "JobType",
    "JobqError",
    "KeyConflict",
    "LeaseLost",
    "NewJob",
    "NoSecretKey",
    "NotFound",
    "OverCeiling",
    "PreconditionFailed",
    "Progress",
    "QueueNotFound",
    "Refused",
    "Request",
    "Response",
    "Retry",
    "RetryAfter",
    "Schedule",
    "ScheduleOptions",
    "SentSignal",
    "SignalTimeout",
    "SignalTooLate",
    "Snooze",
    "StatusError",
    "StepFailed",
    "Suspended",
    "Tenant",
    "TooLarge",
    "TooManyRequests",
    "TooManySignals",
    "Unauthorized",
    "Unavailable",
    "UnexpectedResponse",
    "Usage",
    "WaitTimeout",
    "Worker",
    "WrongState",
    "http",
    "waits",
]

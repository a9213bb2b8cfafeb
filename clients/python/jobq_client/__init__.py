"""Enqueue jobs in jobq, and run them in your application.

client = Client()
client.enqueue("send_email", {"to": "ana@example.com"}, in_="5m")

worker = Worker(client, concurrency=8)

@worker.job("invoice")
def invoice(job):
    return {"pdf": render(job.payload["order"])}

worker.run()
"""

from .answers import Fatal, Retry, Snooze, Suspended
from .client import AsyncClient, Client
from .deployment import DeployedType, DeployedVersion, Deployment, DeployResult
from .errors import (
    ApiError,
    BadRequest,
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
    TooLarge,
    TooManyRequests,
    TooManySignals,
    Unauthorized,
    Unavailable,
    UnexpectedResponse,
    WaitTimeout,
    WrongState,
)
from .job import Enqueued, Job, Progress
from .job_type import JobType
from .new_job import JobOptions, NewJob
from .new_signal import JobKey, SentSignal
from .schedule import Schedule, ScheduleOptions
from .usage import Usage
from .worker import Worker, waits
from .worker.async_running import AsyncRunningJob
from .worker.job_log import JobLogHandler
from .worker.running import RunningJob
from .workflow.failure import StepFailed
from .workflow.wait import FinishedJob, FirstWait, SignalTimeout

__all__ = [
    "ApiError",
    "AsyncClient",
    "AsyncRunningJob",
    "BadRequest",
    "Client",
    "ConnectionFailed",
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
    "InvalidCode",
    "Job",
    "JobFailed",
    "JobFinished",
    "JobKey",
    "JobLogHandler",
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
    "Retry",
    "RunningJob",
    "Schedule",
    "ScheduleOptions",
    "SentSignal",
    "SignalTimeout",
    "SignalTooLate",
    "Snooze",
    "StepFailed",
    "Suspended",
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
    "waits",
]

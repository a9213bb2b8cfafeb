"""Enqueue jobs in jobq, and run them in your application.

client = Client()
client.enqueue("send_email", {"to": "ana@example.com"}, in_="5m")

worker = Worker(client, concurrency=8)

@worker.job("invoice")
def invoice(job):
    return {"pdf": render(job.payload["order"])}

worker.run()
"""

from .client import AsyncClient, Client
from .errors import (
    ApiError,
    BadRequest,
    ConnectionFailed,
    DatabaseLocked,
    EncodingError,
    Forbidden,
    JobFailed,
    JobFinished,
    JobqError,
    KeyConflict,
    LeaseLost,
    NotFound,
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
from .outcomes import Fatal, Retry, SignalTimeout, Snooze, Suspended
from .worker import Worker, waits
from .worker.async_running import AsyncRunningJob
from .worker.job_log import JobLogHandler
from .worker.running import RunningJob
from .worker.waits import FinishedJob, FirstWait

__all__ = [
    "ApiError",
    "AsyncClient",
    "AsyncRunningJob",
    "BadRequest",
    "Client",
    "ConnectionFailed",
    "DatabaseLocked",
    "EncodingError",
    "Enqueued",
    "Fatal",
    "FinishedJob",
    "FirstWait",
    "Forbidden",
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
    "NotFound",
    "Progress",
    "QueueNotFound",
    "Retry",
    "RunningJob",
    "SentSignal",
    "SignalTimeout",
    "SignalTooLate",
    "Snooze",
    "Suspended",
    "TooLarge",
    "TooManyRequests",
    "TooManySignals",
    "Unauthorized",
    "Unavailable",
    "UnexpectedResponse",
    "WaitTimeout",
    "Worker",
    "WrongState",
    "waits",
]

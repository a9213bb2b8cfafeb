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
    JobqError,
    KeyConflict,
    LeaseLost,
    NotFound,
    QueueNotFound,
    TooLarge,
    TooManyRequests,
    Unauthorized,
    Unavailable,
    UnexpectedResponse,
    WaitTimeout,
    WrongState,
)
from .job import Enqueued, Job, Progress
from .job_type import JobType
from .new_job import JobOptions, NewJob
from .outcomes import Fatal, Retry, Snooze
from .worker import Worker
from .worker.running import AsyncRunningJob, JobLogHandler, RunningJob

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
    "Forbidden",
    "Job",
    "JobFailed",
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
    "Snooze",
    "TooLarge",
    "TooManyRequests",
    "Unauthorized",
    "Unavailable",
    "UnexpectedResponse",
    "WaitTimeout",
    "Worker",
    "WrongState",
]

"""Enqueue jobs in jobq, and run them in your application.

client = Client()
client.enqueue("send_email", {"to": "ana@example.com"}, in_="5m")

worker = Worker(client, concurrency=8)

@worker.job("invoice")
def invoice(job):
    return {"pdf": render(job.payload["order"])}

worker.run()
"""

from .client import Client
from .errors import (
    ApiError,
    BadRequest,
    ConnectionFailed,
    Forbidden,
    JobFailed,
    JobqError,
    KeyConflict,
    LeaseLost,
    NotFound,
    TooLarge,
    TooManyRequests,
    Unauthorized,
    Unavailable,
    WaitTimeout,
    WrongState,
)
from .job import Enqueued, Job, Progress
from .new_job import JobOptions, NewJob
from .outcomes import Fatal, Retry, Snooze
from .running import JobLogHandler, RunningJob
from .worker import Worker

__all__ = [
    "ApiError",
    "BadRequest",
    "Client",
    "ConnectionFailed",
    "Enqueued",
    "Fatal",
    "Forbidden",
    "Job",
    "JobFailed",
    "JobLogHandler",
    "JobOptions",
    "JobqError",
    "KeyConflict",
    "LeaseLost",
    "NewJob",
    "NotFound",
    "Progress",
    "Retry",
    "RunningJob",
    "Snooze",
    "TooLarge",
    "TooManyRequests",
    "Unauthorized",
    "Unavailable",
    "WaitTimeout",
    "Worker",
    "WrongState",
]

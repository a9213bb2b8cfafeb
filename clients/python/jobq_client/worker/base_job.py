"""What blocking and async jobs share: their fields, their log and their follow-up jobs."""

import threading
from collections.abc import Mapping
from datetime import datetime
from typing import Generic, TypeVar

from typing_extensions import Unpack

from ..answers import Fatal
from ..encoding import encode, printable
from ..job import Progress
from ..job_type import JobType, P
from ..new_job import JobOptions, NewJob, json_array
from ..workflow.step import Try, current_try
from ..workflow.workflow import Workflow
from .attempt import Attempt, CancelReason, current_attempt
from .daemon_host import DaemonHost, require_evaluated
from .follow_up import FollowUp
from .job_log import Level, add_line
from .report import Report, completed, raised

T = TypeVar("T")


class BaseRunningJob(Generic[P]):
    def __init__(self, attempt: Attempt, payload: P, host: DaemonHost) -> None:
        job = attempt.job
        self.id: str = job.id
        self.type: str = job.type
        self.payload: P = payload
        self.attempt: int = job.attempt
        """The number of this attempt, starting at 1."""
        self.max_attempts: int = job.max_attempts
        self.created_at: datetime = job.created_at
        self.scheduled_at: datetime = job.scheduled_at
        self.group: str | None = job.group_key
        self.tags: Mapping[str, str] = job.tags
        self.traceparent: str | None = job.traceparent
        """The W3C Trace Context of the trace that the job continues."""
        self.cancelled: threading.Event = attempt.cancelled
        """Set when the handler should stop, because its result will be discarded. See `cancel_reason`."""

        self._attempt = attempt
        self._host = host
        self._workflow = Workflow(host)
        self._has_ended = False

    @property
    def cancel_reason(self) -> CancelReason | None:
        """Why `cancelled` is set. After `lost` (the lease), `stopping` (the worker) or `suspended`, the job reruns."""
        return self._attempt.cancel_reason

    @property
    def interrupted(self) -> int:
        """Inside a step: how many earlier tries have failed or were interrupted. Each may have had side effects."""
        if run := current_try.get():
            return run.earlier
        # A thread that a step has started doesn't inherit its context.
        return max((run.earlier for run in self._workflow.running_tries()), default=0)

    def log(self, message: object, level: Level = "info") -> None:
        """Adds a line to the job's log. It is sent within about a second."""
        if level not in ("debug", "info", "warn", "error"):
            raise ValueError(f"{level!r} is not a log level: expected debug, info, warn or error")
        add_line(self._attempt, str(message), level)

    def progress(self, percent: float, message: str | None = None) -> None:
        """Sets the progress that the dashboard shows, from 0 to 100."""
        text = None if message is None else printable(str(message))
        self._attempt.progress = Progress(max(0, min(100, int(percent))), text)

    def enqueue(self, type: str | JobType[T], payload: T | None = None, **options: Unpack[JobOptions]) -> str:
        """Adds a job in the transaction that finishes the current step or, outside steps, completes this job.

        Returns its id. If another job holds the `key` by then, no job gets that id, and a wait for it is a wait for
        the holder.

        Raises `Fatal` if the step or the job has already ended, or if called from a thread without the job's context
        while several steps are running.
        """
        job = FollowUp(NewJob(type, payload, ref=None, **options))
        self._host.follow_ups.add(self._enqueuing_try(), job)
        return job.id

    def _enqueuing_try(self) -> Try | None:
        if self._has_ended:
            raise Fatal("a job was enqueued after the handler had returned; wait for everything that it starts")
        if run := current_try.get():
            if not run.is_running:
                raise Fatal(f"step `{run.step.name}` enqueued a job after it had ended; wait for all that it starts")
            return run
        running = self._workflow.running_tries()
        if not running or current_attempt.get() is self._attempt:
            return None
        # A thread that a step has started doesn't inherit its context.
        if len(running) > 1:
            raise Fatal(
                "a thread enqueued a job while several steps were running; "
                "start it with `contextvars.copy_context().run`, so that it belongs to one of them"
            )
        return running[0]

    def _end(self, result: object, error: BaseException | None) -> Report:
        """Returns the report for a handler that has returned `result` or raised `error`."""
        self._has_ended = True
        if self._workflow.error is not None:
            return raised(self._workflow.error)
        if error is not None:
            return raised(error)
        try:
            text = encode(require_evaluated(result, "the handler"), "result")
        except Exception as problem:
            return raised(Fatal(str(problem)))
        follow_ups = self._host.follow_ups.take(None)
        return completed(text, json_array(follow_ups) if follow_ups else None, self._host.reached)

"""The job that a handler gets."""

from __future__ import annotations

import json
import logging
import threading
import time
from collections.abc import Callable, Mapping
from contextvars import ContextVar
from datetime import datetime
from typing import TYPE_CHECKING, Any, Literal, TypeVar

from .job import Progress, instant, value
from .new_job import JobOptions, NewJob
from .outcomes import Fatal

if TYPE_CHECKING:
    from typing_extensions import Unpack

    from .client import Client

T = TypeVar("T")

Level = Literal["debug", "info", "warn", "error"]

# The most lines that wait to be sent while the daemon can't be reached; older ones are dropped.
MAX_LINES = 10_000

# The most characters of log lines that are sent at once.
MAX_SENT_CHARS = 100_000

current_job: ContextVar["RunningJob | None"] = ContextVar("current_job", default=None)

# The job and name of the step whose work is running.
_current_step: ContextVar["tuple[RunningJob, str] | None"] = ContextVar("current_step", default=None)


class RunningJob:
    """A job while its handler runs."""

    def __init__(self, raw: Mapping[str, Any], client: Client) -> None:
        self.id: str = raw["id"]
        self.type: str = raw["type"]
        self.payload: Any = value(raw["payload"])
        self.attempt: int = raw["attempt"]
        """From 1 on."""
        self.max_attempts: int = raw["max_attempts"]
        self.created_at: datetime = instant(raw["created_at"])
        self.scheduled_at: datetime = instant(raw["scheduled_at"])
        self.group: str | None = raw["group_key"]
        self.tags: Mapping[str, str] = raw["tags"] or {}
        self.traceparent: str | None = raw.get("traceparent")
        """The trace that the job continues (W3C Trace Context)."""
        self.interrupted = 0
        """While a step runs: how many earlier attempts have begun it and not finished it. Its effect may have happened."""
        self.follow_ups: list[dict[str, Any]] = []
        self.cancelled = threading.Event()
        """Set when the handler should stop, because nobody waits for its result any more; see `cancel_reason`."""
        self.cancel_reason: Literal["cancelled", "timed_out", "lost", "stopping"] | None = None
        """`lost`: the job runs again elsewhere. `stopping`: the worker stops, and the job runs again later."""

        self.lease: str = raw["lease"]
        self.lease_seconds: float = raw["lease_ms"] / 1000
        self.deadline: float = time.monotonic() + raw["timeout_ms"] / 1000
        # Held while lines are sent, so that none of them arrives after the end of the attempt.
        self.sending = threading.Lock()
        self._client = client
        self._lock = threading.Lock()
        self._lines: list[dict[str, str]] = []
        self._progress: Progress | None = None
        self._begun: set[str] = set()
        # The jobs of each step that is running.
        self._open_steps: dict[str, list[dict[str, Any]]] = {}

    def log(self, message: object, level: Level = "info") -> None:
        """Adds a line to the log of the job. It arrives within about a second."""
        with self._lock:
            self._lines.append({"level": level, "message": unicode(str(message))[:MAX_SENT_CHARS]})
            del self._lines[:-MAX_LINES]

    def step(self, name: str, work: Callable[[], T]) -> T:
        """Runs `work` and stores its result, as JSON. If an earlier attempt has done so, returns that result instead.

        Jobs that `work` enqueues are added together with the result. Raises `Fatal` if this attempt has already used `name`.
        """
        with self._lock:
            if name in self._begun:
                raise Fatal(f"duplicate step: `{name}` was begun twice in this attempt; give each step its own name")
            self._begun.add(name)
        step = {"lease": self.lease, "name": name}
        begun = self._client.request("POST", "/v1/work/step/begin", step)
        if begun["value"] is not None:
            stored: T = json.loads(begun["value"])
            return stored
        self.interrupted = begun["interrupted"]
        with self._lock:
            jobs = self._open_steps[name] = []
        token = _current_step.set((self, name))
        try:
            result = work()
        finally:
            _current_step.reset(token)
            with self._lock:
                del self._open_steps[name]
        self._client.request("POST", "/v1/work/step/finish", {**step, "value": result, "enqueue": jobs})
        return result

    def enqueue(self, type: str, payload: Any = None, **options: Unpack[JobOptions]) -> None:
        """Adds a job when the current step finishes or, outside steps, when this job completes, in the same transaction.

        Raises `Fatal` if called from a step that has ended, or from a thread without the job's context while several
        steps are running.
        """
        # The job is sent later, and the handler may change the payload meanwhile.
        fields = json.loads(json.dumps(NewJob(type, payload, **options).fields))
        with self._lock:
            self._owner().append(fields)

    def _owner(self) -> list[dict[str, Any]]:
        running, step = list(self._open_steps.values()), _current_step.get()
        if step is not None and step[0] is self:
            if step[1] not in self._open_steps:
                raise Fatal(f"step `{step[1]}` enqueued a job after it had ended; wait for everything that it starts")
            return self._open_steps[step[1]]
        if not running or current_job.get() is self:
            return self.follow_ups
        # A thread that a step has started doesn't inherit its context.
        if len(running) > 1:
            raise Fatal(
                "a thread enqueued a job while several steps were running; "
                "start it with `contextvars.copy_context().run`, so that it belongs to one of them"
            )
        return running[0]

    def progress(self, percent: float, message: str | None = None) -> None:
        """Says how far the job is, in percent. The latest one is shown."""
        with self._lock:
            self._progress = Progress(max(0, min(100, int(percent))), message)

    def cancel(self, reason: Literal["cancelled", "timed_out", "lost", "stopping"]) -> None:
        """Called by the worker."""
        if not self.cancelled.is_set():
            self.cancel_reason = reason
            self.cancelled.set()

    def take_updates(self) -> tuple[list[dict[str, str]], Progress | None]:
        """The next lines and the progress that weren't sent yet. Called by the worker."""
        with self._lock:
            count, characters = 0, 0
            for line in self._lines:
                characters += len(line["message"])
                if characters > MAX_SENT_CHARS:
                    break
                count += 1
            lines, progress = self._lines[:count], self._progress
            self._lines, self._progress = self._lines[count:], None
            return lines, progress

    def put_back(self, lines: list[dict[str, str]], progress: Progress | None) -> None:
        """Updates that couldn't be sent. Called by the worker."""
        with self._lock:
            self._lines = (lines + self._lines)[-MAX_LINES:]
            self._progress = self._progress or progress


class JobLogHandler(logging.Handler):
    """Copies what a handler logs with `logging` to the log of its job: `logging.getLogger().addHandler(JobLogHandler())`."""

    def emit(self, record: logging.LogRecord) -> None:
        job = current_job.get()
        if job is not None:
            job.log(self.format(record), _level(record.levelno))


def unicode(text: str) -> str:
    """Replaces what can't be UTF-8, such as parts of file names."""
    return text.encode(errors="replace").decode()


def _level(number: int) -> Level:
    if number >= logging.ERROR:
        return "error"
    if number >= logging.WARNING:
        return "warn"
    return "info" if number >= logging.INFO else "debug"

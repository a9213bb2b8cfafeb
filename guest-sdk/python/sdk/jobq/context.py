"""The running attempt."""

import dataclasses
import json
import time
from abc import ABC, abstractmethod
from collections.abc import Callable
from datetime import datetime, timezone
from functools import cached_property
from typing import Any, TypedDict, TypeVar

from . import duration, steps
from .answers import Fatal, Snooze
from .encoding import to_json
from .http import Client, Request, Response

T = TypeVar("T")


class Refused(Exception):
    """A follow-up job wasn't accepted; the message has the reason."""


class Options(TypedDict, total=False):
    """Further options of a follow-up job, as in a line of `jobq enqueue --bulk`. Durations are text, such as "10m"."""

    # Time limit of one attempt.
    timeout: str
    # Groups take turns, and each has limits of its own.
    group: str
    # Names with values, by which the job can be found.
    tags: dict[str, str]
    # Cancel the job if its first attempt hasn't started this long after it is due.
    start_within: str
    # Take the place of a waiting job that has the key, or wait for the end of a running one.
    replace: bool
    # With `replace`: start at the latest this long after the job was first enqueued.
    max_wait: str
    # Hold the key for this long, even if the job completes before.
    unique_for: str
    # Ids of jobs that must have completed before it starts.
    after: list[str]
    # Ids of jobs that must have ended before it starts.
    after_settled: list[str]


@dataclasses.dataclass
class FollowUp:
    """A follow-up job. Fields that are None take the defaults of its type."""

    job_type: str
    payload: Any
    priority: int | None = None
    delay_seconds: float | None = None
    max_attempts: int | None = None
    # At most one unfinished job of its type may have this key.
    unique_key: str | None = None
    options: Options = dataclasses.field(default_factory=Options)

    def check(self) -> None:
        """Raises TypeError if a field has the wrong type, and ValueError if a number is out of range."""
        for name, value, kind in (
            ("job_type", self.job_type, str),
            ("priority", self.priority, int),
            ("delay_seconds", self.delay_seconds, (int, float)),
            ("max_attempts", self.max_attempts, int),
            ("unique_key", self.unique_key, str),
            ("options", self.options, dict),
        ):
            if not isinstance(value, kind) and (value is not None or name in ("job_type", "options")):
                raise TypeError(f"the {name} of a follow-up job can't be {value!r}")
        if not -(2**31) <= (self.priority or 0) < 2**31 or not 0 <= (self.max_attempts or 0) < 2**32:
            raise ValueError(f"a follow-up job can't have priority {self.priority} and max_attempts {self.max_attempts}")


class Context(ABC):
    """The running attempt. Tests use `jobq.testing.FakeContext`."""

    def __init__(self, job_id: str, job_type: str, attempt: int, max_attempts: int) -> None:
        # The same in every attempt of a job; use it as an idempotency key.
        self.job_id = job_id
        self.job_type = job_type
        # The first is 1.
        self.attempt = attempt
        self.max_attempts = max_attempts
        # The step whose work is running, which owns the jobs that are enqueued.
        self._current_step: str | None = None

    @property
    @abstractmethod
    def enqueued_at(self) -> datetime:
        """When the job was enqueued."""

    @property
    @abstractmethod
    def scheduled_at(self) -> datetime:
        """When this attempt was due."""

    @property
    @abstractmethod
    def started_at(self) -> datetime:
        """When this attempt started."""

    @property
    @abstractmethod
    def timeout(self) -> float:
        """The time limit of this attempt, in seconds."""

    @property
    @abstractmethod
    def memory_limit(self) -> int:
        """The memory limit of this attempt, in bytes."""

    @property
    @abstractmethod
    def fuel_limit(self) -> int | None:
        """The fuel limit of this attempt; None if fuel isn't limited."""

    @abstractmethod
    def remaining_seconds(self) -> float:
        """The time left before the host stops this attempt."""

    @abstractmethod
    def is_cancelled(self) -> bool:
        """Whether this job was cancelled."""

    @abstractmethod
    def progress(self, percent: float, message: str = "") -> None:
        """Reports the progress: a percentage from 0 to 100 and a short message."""

    @abstractmethod
    def enqueue(self, job: FollowUp) -> str:
        """Enqueues a job when the current step finishes or, outside steps, when this attempt completes.

        Returns the id. Raises Refused if the job isn't accepted.
        """

    @cached_property
    def http(self) -> Client:
        """Sends HTTP requests, to the origins that jobq.toml grants."""
        return Client(self._send, self.remaining_seconds)

    def step(self, name: str, work: Callable[[], T]) -> T:
        """Runs a part of the job once: returns what an earlier attempt stored, or runs `work` and stores its value.

        The value is recorded exactly once, but the effects of `work` happen at least once: if an attempt dies between an effect
        and the record, the next attempt runs `work` again. Send the other side an idempotency key, such as `step_key(name)`.
        If `work` raises, nothing is stored, and the next attempt runs it again.

        The value is stored as JSON and parsed from it in every attempt, the first one included. Names are unique within an
        attempt; in a loop, use `step_n`. Code outside of steps runs in every attempt.
        """
        return self._step(name, work, once=False)

    def step_once(self, name: str, work: Callable[[], T]) -> T:
        """Like `step`, for effects that must not be repeated: raises `steps.Interrupted`, which is fatal, if an earlier attempt
        began this step and didn't finish it.

        If `work` knows that nothing has happened, it calls `forget_step(name)` before it raises.
        """
        return self._step(name, work, once=True)

    def step_n(self, name: str, n: object, work: Callable[[], T]) -> T:
        """A step of a loop: `ctx.step_n("page", 7, …)` is the step `page:7`.

        `n` is part of what the step is, such as the id of a customer, not a counter of calls.
        """
        return self.step(f"{name}:{n}", work)

    def step_key(self, name: str) -> str:
        """An idempotency key for a step: the id of the job, a colon and the name. It is the same in every attempt."""
        return f"{self.job_id}:{name}"

    def forget_step(self, name: str) -> None:
        """Deletes what a step has stored, so that it runs again, in this attempt or a later one."""
        self._forget(name)

    def sleep(self, name: str, time: duration.Duration) -> None:
        """Waits without occupying a slot: returns if the time is over, and otherwise snoozes until then.

        The time is text such as `"1d"` or `"1h 30m"`, seconds, or a timedelta. It counts from the first attempt that gets here,
        whose step stores the instant. The attempt ends and isn't counted, and the next one starts from the top: put what comes
        before in steps, including any follow-up jobs.
        """
        until: int = self.step(name, lambda: self._now_ms() + duration.milliseconds(duration.seconds(time)))
        if (left := until - self._now_ms()) > 0:
            raise Snooze(seconds=left / 1000)

    def _step(self, name: str, work: Callable[[], T], once: bool) -> T:
        started = self._begin(name)
        stored = started.value
        if stored is None:
            if once and started.interrupted > 0:
                raise steps.Interrupted(name)
            outer, self._current_step = self._current_step, name
            try:
                value = work()
            finally:
                self._current_step = outer
            try:
                stored = to_json(value, f"the value of step `{name}`").encode()
            except TypeError as error:
                # Another attempt would repeat the effects for nothing.
                raise Fatal(str(error)) from None
            self._finish(name, stored)
        parsed: T = json.loads(stored)
        return parsed

    def _now_ms(self) -> int:
        return time.time_ns() // 1_000_000

    @abstractmethod
    def _send(self, request: Request) -> Response: ...

    @abstractmethod
    def _begin(self, name: str) -> steps.Started: ...

    @abstractmethod
    def _finish(self, name: str, value: bytes) -> None: ...

    @abstractmethod
    def _forget(self, name: str) -> None: ...


def instant(ms: int) -> datetime:
    """The datetime of milliseconds since the Unix epoch."""
    return datetime.fromtimestamp(ms / 1000, timezone.utc)

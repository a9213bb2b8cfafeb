"""The running attempt."""

import asyncio
import sys
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable
from datetime import datetime, timezone
from functools import cached_property
from typing import Any, TypeVar, Unpack

from . import duration, waits
from .answers import Fatal
from .follow_up import FollowUp, JobOptions
from .http import Client, Request, Response
from .scheduler import Wait
from .waits import FirstWait
from .workflow import Host, Workflow, current_step

T = TypeVar("T")


class Context(ABC):
    """The running attempt. Tests use `jobq.testing.FakeContext`."""

    def __init__(self, job_id: str, job_type: str, attempt: int, max_attempts: int, host: Host) -> None:
        # The same in every attempt of a job; use it as an idempotency key.
        self.job_id = job_id
        self.job_type = job_type
        # The first is 1.
        self.attempt = attempt
        self.max_attempts = max_attempts
        self._workflow = Workflow(host)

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
        """Reports progress as a percentage from 0 to 100 and a short message."""

    def enqueue(self, type: str, payload: Any = None, **options: Unpack[JobOptions]) -> str:
        """Enqueues a job when the current step finishes or, outside steps, when this attempt completes.

        The payload is serialized immediately, and defaults to `{}`. Returns the id of the job. Raises TypeError or
        ValueError if an argument is invalid, and Refused if the host doesn't accept the job.
        """
        step = current_step.get()
        return self._enqueue(None if step is None else step.name, FollowUp.of(type, payload, options, self._now()))

    @cached_property
    def http(self) -> Client:
        """Sends HTTP requests to the origins that jobq.toml grants."""
        return Client(self._send, self.remaining_seconds)

    def step(self, name: str, work: Callable[[], T]) -> T:
        """Runs `work` and stores its value, or returns the value that an earlier attempt stored.

        The value is recorded exactly once, but side effects happen at least once: if an attempt dies before the
        value is stored, the next attempt runs `work` again. Send the other service an idempotency key, such as
        `step_key(name)`.

        If `work` raises and the handler goes on to another step or wait, later attempts get the same exception without
        running it. If the attempt ends with that exception, the next one runs `work` again.

        The value is stored as JSON and parsed from it in every attempt, the first one included. Names must be unique in
        an attempt; in a loop, use `step_n`. Code outside of steps runs in every attempt.

        If `work` is an `async def` function, or a `functools.partial` of one, await the step. Such steps can run
        concurrently.
        """
        return self._workflow.step(name, work, once=False)

    def step_once(self, name: str, work: Callable[[], T]) -> T:
        """Like `step`, for effects that must not be repeated: raises `steps.Interrupted`, which is fatal, if an earlier
        attempt began this step and didn't finish it.

        If `work` fails without side effects, call `forget_step(name)` before raising, to allow a retry.
        """
        return self._workflow.step(name, work, once=True)

    def step_n(self, name: str, n: object, work: Callable[[], T]) -> T:
        """Runs a step in a loop: `ctx.step_n("page", 7, …)` is the step `page:7`.

        `n` identifies the step, so use a stable value such as a customer's id, not a call counter.
        """
        return self.step(f"{name}:{n}", work)

    def step_key(self, name: str) -> str:
        """An idempotency key for a step: the job's id, a colon and the name. It is the same in every attempt."""
        return f"{self.job_id}:{name}"

    def forget_step(self, name: str) -> None:
        """Deletes a step's stored value, so that it runs again, in this attempt or a later one."""
        self._workflow.forget(name)

    def sleep(self, name: str, time: duration.Duration) -> Any:
        """Waits without occupying a slot: returns if the time has elapsed, and otherwise snoozes until it has.

        The duration is seconds, a timedelta, or text such as `"1d"` or `"1h 30m"`. It starts at the first attempt that
        gets here, which stores the wake-up time. The attempt ends and isn't counted, and the next one starts from the
        top: put earlier work in steps, including any follow-up jobs.

        The host ends the attempt without returning, so `except` and `finally` clauses don't run.

        In async code, await it. You can then combine it with steps and other waits through `asyncio.wait`, `wait_for`,
        `gather` and task groups, and the attempt ends only when nothing else can make progress.
        """
        return self._workflow.wait(waits.sleep(name, time), sys._getframe(1))

    def wait_for_signal(self, name: str, *, timeout: duration.Duration | None = None) -> Any:
        """Waits for the signal `name` without occupying a slot, and returns its value, parsed from JSON.

        Raises SignalTimeout if none has arrived `timeout` after the first call; by default, there is no limit. The wait
        is a step with the signal's name, so later attempts get the same outcome. Until there is one, the call ends the
        attempt as `sleep` does. In async code, await it.
        """
        return self._workflow.wait(waits.signal(name, timeout=timeout), sys._getframe(1))

    def wait_for_jobs(self, name: str, ids: Iterable[str]) -> Any:
        """Waits until these jobs have finished, and returns a `FinishedJob` for each id, even if dead or cancelled.

        Like `wait_for_signal`, this is a step, and async code awaits it. Raises `steps.StepRefused`, which is fatal,
        unless each job was created by a finished step of this job, or is a dependency whose type is listed in
        `read_results`. At most 10,000 ids are allowed.
        """
        return self._workflow.wait(waits.jobs(name, ids), sys._getframe(1))

    def wait_for_first(self, *candidates: Wait) -> FirstWait:
        """Waits until the first of several waits is over, for a handler that isn't async. See `jobq.waits`.

        Later attempts get the same one. The others keep running, and may be passed to a later call. Raises
        SignalTimeout if the first is a wait for a signal that has timed out.
        """
        if asyncio._get_running_loop() is not None:
            raise Fatal("`wait_for_first` would block the event loop; in async code, use `asyncio.wait`")
        return FirstWait(*self._workflow.wait_for_first(list(candidates)))

    @abstractmethod
    def _now(self) -> datetime: ...

    @abstractmethod
    def _enqueue(self, step: str | None, job: FollowUp) -> str: ...

    @abstractmethod
    def _send(self, request: Request) -> Response: ...


def instant(ms: int) -> datetime:
    """The datetime of milliseconds since the Unix epoch."""
    return datetime.fromtimestamp(ms / 1000, timezone.utc)

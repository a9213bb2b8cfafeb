"""The running attempt."""

import asyncio
import inspect
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable
from datetime import datetime, timezone
from functools import cached_property
from typing import Any, TypeVar, Unpack, cast

from . import duration, waits
from .answers import Fatal
from .follow_up import FollowUp, JobOptions
from .http import Client, Request, Response
from .workflow.host import Host
from .workflow.step import current_try, name_of
from .workflow.wait import FirstWait, Wait
from .workflow.workflow import Workflow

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
        return self._enqueue(name_of(current_try.get()), FollowUp.of(type, payload, options, self._now()))

    @cached_property
    def http(self) -> Client:
        """Sends HTTP requests to the origins that jobq.toml grants."""
        return Client(self._send, self.remaining_seconds)

    def step(self, name: str, work: Callable[[], T], *, tries: int | None = None) -> T:
        """Runs `work` and stores its value, or returns the value that an earlier attempt stored.

        The value is recorded exactly once, but side effects happen at least once: if an attempt dies before the
        value is stored, the next attempt runs `work` again. Send the other service an idempotency key, such as
        `step_key(name)`.

        If `work` raises, the step is tried again after the job type's backoff, until it raises a fatal error or has
        used its `tries`, by default the job's `max_attempts`. Only then does the step raise, and always `StepFailed`.

        The value is stored as JSON and parsed from it in every attempt, the first one included. Names must be unique in
        an attempt; in a loop, use `step_n`. Code outside of steps runs in every attempt.

        If `work` is an `async def` function, or a `functools.partial` of one, await the step. Such steps can run
        concurrently, and cancelling the task that awaits one cancels its work. While one is pending, a step that isn't
        async makes the job dead, because it would block the others.
        """
        return self._step(name, work, once=False, tries=tries)

    def step_once(self, name: str, work: Callable[[], T], *, tries: int = 1) -> T:
        """Like `step`, for effects that must not be repeated: the job is dead if an earlier try was interrupted.

        Allow more `tries` only if `work` has had no effect when it raises. It can't contain other steps.
        """
        return self._step(name, work, once=True, tries=tries)

    def step_n(self, name: str, n: object, work: Callable[[], T], *, tries: int | None = None) -> T:
        """Runs a step in a loop: `ctx.step_n("page", 7, …)` is the step `page:7`.

        `n` identifies the step, so use a stable value such as a customer's id, not a call counter.
        """
        return self.step(f"{name}:{n}", work, tries=tries)

    @property
    def interrupted(self) -> int:
        """Inside a step: how many earlier tries have failed or were interrupted. Each may have had side effects."""
        run = current_try.get()
        return 0 if run is None else run.earlier

    def step_key(self, name: str) -> str:
        """An idempotency key for a step: the job's id, a colon and the name. It is the same in every attempt."""
        return f"{self.job_id}:{name}"

    def patched(self, id: str) -> bool:
        """Whether this job takes the new branch of a change to its workflow. Don't await it.

        That is false if earlier attempts went past this place without the call, and true otherwise. Every call with the
        same `id` in a job has the same answer.
        """
        return self._workflow.patched(id)

    def sleep(self, name: str, time: duration.Duration) -> Any:
        """Waits without occupying a slot: returns if the time has elapsed, and otherwise snoozes until it has.

        The duration is seconds, a timedelta, or text such as `"1d"` or `"1h 30m"`. It starts at the first attempt that
        gets here, which stores the wake-up time. The attempt ends and isn't counted, and the next one starts from the
        top: put earlier work in steps, including any follow-up jobs.

        The host ends the attempt without returning, so `except` and `finally` clauses don't run.

        In async code, await it. You can then combine it with steps and other waits through `asyncio.wait`, `gather`
        and task groups, and the attempt ends only when no step is running. asyncio's own timers aren't durable, so
        `asyncio.wait_for` and `asyncio.timeout` around a step or a wait make the job dead; race it with this instead.
        So does a wait inside a step.
        """
        return self._wait(waits.sleep(name, time))

    def wait_for_signal(self, name: str, *, timeout: duration.Duration | None = None) -> Any:
        """Waits for the signal `name` without occupying a slot, and returns its value, parsed from JSON.

        Raises SignalTimeout if none has arrived `timeout` after the first call; by default, there is no limit. The wait
        is a step with the signal's name, so later attempts get the same outcome. Until there is one, the call ends the
        attempt as `sleep` does. In async code, await it.
        """
        return self._wait(waits.signal(name, timeout=timeout))

    def wait_for_jobs(self, name: str, ids: Iterable[str]) -> Any:
        """Waits until these jobs have finished, and returns a `FinishedJob` for each id, even if dead or cancelled.

        Like `wait_for_signal`, this is a step, and async code awaits it. The job is dead unless each of them was
        created by one of its finished steps, or is a dependency whose type is listed in `read_results`.
        At most 10,000 ids are allowed.
        """
        return self._wait(waits.jobs(name, ids))

    def wait_for_first(self, *candidates: Wait) -> FirstWait:
        """Waits until the first of several waits is over, for a handler that isn't async. See `jobq.waits`.

        Later attempts get the same one. The others keep running, and may be passed to a later call. Raises
        SignalTimeout if the first is a wait for a signal that has timed out.
        """
        if asyncio._get_running_loop() is not None:
            raise Fatal("`wait_for_first` would block the event loop; in async code, use `asyncio.wait`")
        return self._workflow.wait_for_first(list(candidates))

    def _step(self, name: str, work: Callable[[], T], once: bool, tries: int | None) -> T:
        if inspect.iscoroutinefunction(work):
            return cast(T, self._workflow.async_step(name, work, once, tries))
        return cast(T, self._workflow.step(name, work, once, tries))

    def _wait(self, wait: Wait) -> Any:
        if asyncio._get_running_loop() is not None:
            return self._workflow.async_wait(wait)
        return self._workflow.wait_for_first([wait]).value

    @abstractmethod
    def _now(self) -> datetime: ...

    @abstractmethod
    def _enqueue(self, step: str | None, job: FollowUp) -> str: ...

    @abstractmethod
    def _send(self, request: Request) -> Response: ...


def instant(ms: int) -> datetime:
    """The datetime of milliseconds since the Unix epoch."""
    return datetime.fromtimestamp(ms / 1000, timezone.utc)

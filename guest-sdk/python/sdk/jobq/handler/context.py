"""The running attempt."""

import asyncio
import inspect
from collections.abc import Callable, Coroutine, Iterable
from datetime import datetime
from functools import cached_property
from typing import Any, Unpack, overload

from .. import waits
from ..http import Client
from ..values.duration import Duration
from ..values.encoding import printable
from ..values.job_type import P, Payload, TypeName
from ..values.new_job import JobOptions, NewJob
from ..values.validation import problems_of
from ..workflow.step import name_of
from ..workflow.wait import FirstWait, Wait
from ..workflow.workflow import Workflow
from .answers import Fatal
from .host import Host

_Pending = Coroutine[Any, Any, Any]


class Refused(Exception):
    """A follow-up job wasn't accepted. The message has the reason."""


class Context:
    """The running attempt. It is the same in the sandbox, in a worker and in `jobq.testing.FakeContext`."""

    def __init__(self, job_id: str, job_type: str, attempt: int, max_attempts: int, host: Host) -> None:
        self.job_id = job_id
        """The same in every attempt of a job. Use it as an idempotency key."""
        self.job_type = job_type
        self.attempt = attempt
        """The number of this attempt, starting at 1."""
        self.max_attempts = max_attempts
        self._host = host
        self._workflow = Workflow(host)

    @property
    def enqueued_at(self) -> datetime:
        """When the job was enqueued."""
        return self._host.details().enqueued_at

    @property
    def scheduled_at(self) -> datetime:
        """When this attempt was due."""
        return self._host.details().scheduled_at

    @property
    def started_at(self) -> datetime:
        """When this attempt started."""
        return self._host.details().started_at

    @property
    def timeout(self) -> float:
        """The time limit of this attempt, in seconds."""
        return self._host.details().timeout

    @property
    def memory_limit(self) -> int | None:
        """The memory limit of this attempt, in bytes; None in a worker."""
        return self._host.details().memory_limit

    @property
    def fuel_limit(self) -> int | None:
        """The fuel limit of this attempt; None if fuel isn't limited."""
        return self._host.details().fuel_limit

    @property
    def traceparent(self) -> str | None:
        """The trace that the job continues (W3C Trace Context), if any."""
        return self._host.details().traceparent

    def remaining_seconds(self) -> float:
        """The time left until this attempt times out."""
        return self._host.remaining_seconds()

    def is_cancelled(self) -> bool:
        """Whether the handler should stop, because the job was cancelled or, in a worker, the attempt is over.

        A worker can't interrupt a handler that isn't async, so call this in a long loop.
        """
        return self._host.is_cancelled()

    def progress(self, percent: float, message: str = "") -> None:
        """Reports progress as a percentage from 0 to 100 and a short message."""
        self._host.progress(round(min(max(percent, 0), 100)), printable(str(message)))

    def enqueue(self, type: TypeName[P], payload: Payload[P] = None, **options: Unpack[JobOptions]) -> str:
        """Enqueues a job when the current step finishes or, outside steps, when this attempt completes.

        The payload is serialized immediately, and defaults to `{}`. Returns the id of the job. Raises TypeError or
        ValueError if an argument is invalid.

        If the daemon doesn't accept the job, for example because its type is unknown, the sandbox raises `Refused`. A
        worker finds out only when the job is committed, and this job is then dead.
        """
        job = NewJob(type, payload, ref=None, **options)
        if problem := next(problems_of(job), None):
            raise ValueError(problem)
        return self._host.enqueue(name_of(self._workflow.enqueuing_try()), job)

    @cached_property
    def http(self) -> Client:
        """Sends blocking HTTP requests. In the sandbox, jobq.toml must grant their origins."""
        return Client(self._host.send, self.remaining_seconds)

    @overload
    def step(self, name: str, work: Callable[[], _Pending], *, tries: int | None = None) -> _Pending: ...
    @overload
    def step(self, name: str, work: Callable[[], object], *, tries: int | None = None) -> Any: ...
    def step(self, name: str, work: Callable[[], object], *, tries: int | None = None) -> Any:
        """Runs `work` and stores its value, or returns the value that an earlier attempt stored.

        The value is recorded exactly once, but side effects happen at least once: if an attempt dies before the
        value is stored, the next attempt runs `work` again. Send the other service an idempotency key, such as
        `step_key(name)`.

        If `work` raises, the step is tried again after the job type's backoff, until it raises a fatal error or has
        used its `tries`, by default the job's `max_attempts`. Only then does the step raise, and always `StepFailed`.

        The value is stored as JSON and parsed from it in every attempt, the first one included, so a `datetime` comes
        back as a string. Names must be unique in an attempt. Code outside of steps runs in every attempt.

        If `work` is an `async def` function, or a `functools.partial` of one, await the step. Such steps can run
        concurrently, and cancelling the task that awaits one cancels its work. While one is pending, a step that isn't
        async makes the job dead, because it would block the others.
        """
        return self._step(name, work, once=False, tries=tries)

    @overload
    def step_once(self, name: str, work: Callable[[], _Pending], *, tries: int = 1) -> _Pending: ...
    @overload
    def step_once(self, name: str, work: Callable[[], object], *, tries: int = 1) -> Any: ...
    def step_once(self, name: str, work: Callable[[], object], *, tries: int = 1) -> Any:
        """Like `step`, for effects that must not be repeated: the job is dead if an earlier try was interrupted.

        Allow more `tries` only if `work` has had no effect when it raises. It can't contain other steps.
        """
        return self._step(name, work, once=True, tries=tries)

    @property
    def interrupted(self) -> int:
        """Inside a step: how many earlier tries have failed or were interrupted. Each may have had side effects."""
        return max((run.earlier for run in self._workflow.calling_tries()), default=0)

    def step_key(self, name: str) -> str:
        """An idempotency key for a step: the job's id, a colon and the name. It is the same in every attempt."""
        return f"{self.job_id}:{name}"

    def patched(self, id: str) -> bool:
        """Whether this job takes the new branch of a change to its workflow. Don't await it.

        That is false if earlier attempts went past this place without the call, and true otherwise. Every call with the
        same `id` in a job has the same answer.
        """
        return self._workflow.patched(id, is_retired=False)

    def retire_patch(self, id: str) -> None:
        """Takes the place of `patched` once only the new branch is left. Don't await it.

        Jobs that have taken that branch can't continue without one of the two calls. Remove this call when they have
        all finished.
        """
        self._workflow.patched(id, is_retired=True)

    def sleep(self, name: str, time: Duration) -> Any:
        """Waits without occupying a slot: returns if the time has elapsed, and otherwise snoozes until it has.

        The duration is seconds, a timedelta, or text such as `"1d"` or `"1h 30m"`. It starts at the first attempt that
        gets here, which stores the wake-up time. The attempt ends and isn't counted, and the next one starts from the
        top: put earlier work in steps, including any follow-up jobs.

        The sandbox stops the handler at once. A worker unwinds it with an exception that `except Exception` doesn't
        catch, so that its `finally` clauses run.

        In async code, await it. You can then combine it with steps and other waits through `asyncio.wait`, `gather`
        and task groups, and the attempt ends only when no step is running. asyncio's own timers aren't durable, so
        `asyncio.wait_for` and `asyncio.timeout` around a step or a wait make the job dead; race it with this instead.
        So does a wait inside a step.
        """
        return self._wait(waits.sleep(name, time))

    def wait_for_signal(self, name: str, *, timeout: Duration | None = None) -> Any:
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

    def _step(self, name: str, work: Callable[[], object], once: bool, tries: int | None) -> Any:
        if inspect.iscoroutinefunction(work):
            return self._workflow.async_step(name, work, once, tries)
        return self._workflow.step(name, work, once, tries)

    def _wait(self, wait: Wait) -> Any:
        if asyncio._get_running_loop() is not None:
            return self._workflow.async_wait(wait)
        return self._workflow.wait_for_first([wait]).value

"""The job object that is passed to a handler."""

import asyncio
import inspect
import json
from collections.abc import Awaitable, Callable, Coroutine, Iterable
from typing import Any, TypeVar

from ..duration import Duration
from ..job_type import P
from ..outcomes import Suspended
from . import waits
from .base_job import BaseRunningJob
from .waits import FinishedJob, Wait

T = TypeVar("T")


class RunningJob(BaseRunningJob[P]):
    """The argument of a handler that is defined with `def`. The type parameter is the type of `payload`."""

    def step(self, name: str, work: Callable[[], object]) -> Any:
        """Runs `work` and stores its value, unless an earlier attempt has already done so.

        Returns the value encoded as JSON and parsed again, so it is the same in every attempt: a `Decimal` or a
        `datetime` comes back as a string. Jobs that `work` enqueues are added together with the value.

        Raises `Fatal` if `work` isn't callable, if this attempt has already used `name`, or if the value can't be stored.
        Raises `DatabaseLocked`, which fails the attempt, if a transaction keeps holding SQLite's write lock.
        """
        self._declare_step(name, work)
        with self._step_started(name):
            begun = self._begin_step(name).result()
            if begun.value is not None:
                return json.loads(begun.value)
            with self._step_work(name, begun) as jobs:
                value = work()
            return self._finish_step(name, value, jobs).result()

    def sleep(self, name: str, duration: Duration) -> None:
        """Waits for `duration`, counted from the first attempt that gets here, without using a slot or an attempt.

        Until then, this ends the attempt and raises `Suspended`. The next attempt runs the handler from the top, so
        wrap earlier work in steps. A sleep is itself a step: it needs its own `name`, and can't be inside another step.
        """
        self._wait(waits.sleep(name, duration))

    def wait_for_signal(self, name: str, timeout: Duration | None = None) -> Any:
        """Waits like `sleep` until the signal `name` arrives, and returns its value.

        Raises `SignalTimeout` after `timeout`, which is unlimited by default. Later attempts get the same outcome.
        """
        return self._wait(waits.for_signal(name, timeout))

    def wait_for_jobs(self, name: str, ids: Iterable[str]) -> list[FinishedJob]:
        """Waits like `sleep` until the jobs have finished, and returns their outcomes in the order of `ids`.

        Dead and cancelled jobs are returned too. Each job must have been enqueued by a finished step of this job, or
        be a dependency whose type is listed in `read_results`. Any other id raises `Fatal`.
        """
        return self._wait(waits.for_jobs(name, ids))

    def _wait(self, wait: Wait[T]) -> T:
        self._declare_wait(wait.name)
        if (response := self._start_wait(wait).result()) is None:
            raise Suspended(f"the attempt is over: {self.cancel_reason}")
        return self._end_wait(wait, response)


class AsyncRunningJob(BaseRunningJob[P]):
    """The argument of a handler that is defined with `async def`. The type parameter is the type of `payload`."""

    def step(self, name: str, work: Callable[[], Awaitable[object] | object]) -> Coroutine[Any, Any, Any]:
        """Like `RunningJob.step`, but must be awaited. If `work` returns an awaitable, that is awaited."""
        # Declaring it before the coroutine starts lets us notice a step that is never awaited.
        self._declare_step(name, work)
        return self._step(name, work)

    def sleep(self, name: str, duration: Duration) -> Coroutine[Any, Any, None]:
        """Like `RunningJob.sleep`, but must be awaited. A suspension cancels the handler's task."""
        return self._wait(waits.sleep(name, duration))

    def wait_for_signal(self, name: str, timeout: Duration | None = None) -> Coroutine[Any, Any, Any]:
        """Like `RunningJob.wait_for_signal`, but must be awaited."""
        return self._wait(waits.for_signal(name, timeout))

    def wait_for_jobs(self, name: str, ids: Iterable[str]) -> Coroutine[Any, Any, list[FinishedJob]]:
        """Like `RunningJob.wait_for_jobs`, but must be awaited."""
        return self._wait(waits.for_jobs(name, ids))

    def _wait(self, wait: Wait[T]) -> Coroutine[Any, Any, T]:
        async def run() -> T:
            if task := asyncio.current_task():
                self._step_tasks.add(task)
            # The request can't be called back, so its response must be handled even if this task is cancelled.
            if (response := await asyncio.shield(asyncio.wrap_future(self._start_wait(wait)))) is None:
                raise asyncio.CancelledError
            return self._end_wait(wait, response)

        self._declare_wait(wait.name)
        return run()

    def _raise_unnoticed_error(self) -> None:
        """Raises the error of a task that has run a step, if nothing has retrieved it."""
        for task in self._step_tasks:
            # asyncio has no public way to ask. This is the flag behind "Task exception was never retrieved".
            if getattr(task, "_log_traceback", False):
                task.result()

    async def _step(self, name: str, work: Callable[[], object]) -> Any:
        if task := asyncio.current_task():
            self._step_tasks.add(task)
        with self._step_started(name):
            begun = await asyncio.wrap_future(self._begin_step(name))
            if begun.value is not None:
                return json.loads(begun.value)
            with self._step_work(name, begun) as jobs:
                value = work()
                if inspect.isawaitable(value):
                    value = await value
            return await asyncio.wrap_future(self._finish_step(name, value, jobs))

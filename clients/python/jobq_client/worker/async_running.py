"""The job object that is passed to an async handler."""

import asyncio
import inspect
import sys
import time
from collections.abc import Awaitable, Callable, Coroutine, Iterable
from concurrent.futures import Future
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from types import FrameType
from typing import Any

import msgspec

from ..duration import Duration
from ..http.transport import json_as
from ..job_type import P
from ..outcomes import Fatal, Retry
from ..threads import LoopThread
from . import leftovers, waits
from .activity import is_never_awaited, watch_loop
from .attempt import Attempt
from .base_job import BaseRunningJob, Begun
from .checked_activity import CheckedActivity
from .reporter import Reporter
from .scheduler import Environment, First, Scheduler, Wait
from .timers import Timer
from .waits import FinishedJob


@dataclass
class _History:
    names: list[str]


_parse_history = json_as(_History)

# Seconds before the timeout at which a job stops waiting for its tasks, so that it can still report which they are.
REPORT_MARGIN = 1


class AsyncRunningJob(BaseRunningJob[P]):
    """The argument of a handler that is defined with `async def`. The type parameter is the type of `payload`.

    Steps, sleeps and waits can be combined through `asyncio.wait`, `wait_for`, `gather` and task groups. The job is
    suspended only when none of the handler's tasks can make progress, and every attempt sees the same order of events.
    """

    def __init__(self, attempt: Attempt, payload: P, reporter: Reporter, io: LoopThread) -> None:
        super().__init__(attempt, payload, reporter, io)
        self._activity = CheckedActivity(self._add_timer, self._is_library, self._originating_step)
        environment = Environment(
            has_history=lambda: attempt.job.has_steps,
            history=self._history,
            first=self._first,
            fail=self._fail_replay,
            is_busy=self._is_busy,
            watch_timers=self._activity.watch_timers,
        )
        self._scheduler = Scheduler(environment)
        # The top-level package of the handler, whose code is never taken for a library's.
        self._package = ""
        self._has_returned = False
        # Whether the handler has returned without leaving the losers of a race behind, so that no wait may begin.
        self._refuses_waits = False

    def step(self, name: str, work: Callable[[], Awaitable[object] | object]) -> Coroutine[Any, Any, Any]:
        """Like `RunningJob.step`, but must be awaited. If `work` returns an awaitable, that is awaited."""
        # Declaring it before the coroutine starts lets us notice a step that is never awaited.
        self._declare_step(name, work)
        return self._step(name, work)

    def sleep(self, name: str, duration: Duration) -> Coroutine[Any, Any, None]:
        """Like `RunningJob.sleep`, but must be awaited. A suspension cancels the handler's task."""
        return self._wait(waits.sleep(name, duration), sys._getframe(1))

    def wait_for_signal(self, name: str, timeout: Duration | None = None) -> Coroutine[Any, Any, Any]:
        """Like `RunningJob.wait_for_signal`, but must be awaited."""
        return self._wait(waits.signal(name, timeout), sys._getframe(1))

    def wait_for_jobs(self, name: str, ids: Iterable[str]) -> Coroutine[Any, Any, list[FinishedJob]]:
        """Like `RunningJob.wait_for_jobs`, but must be awaited."""
        return self._wait(waits.jobs(name, ids), sys._getframe(1))

    async def _supervise(self, handler: Callable[["AsyncRunningJob[P]"], Awaitable[object]]) -> object:
        """Runs the handler. If it returns, waits for its tasks and steps, and drops the waits that have lost a race."""
        watch_loop(asyncio.get_running_loop())
        self._package = str(getattr(handler, "__module__", "")).partition(".")[0]
        if task := asyncio.current_task():
            self._activity.open(task)
        try:
            with self._activity.watching():
                result = await handler(self)
            self._has_returned = True
            self._scheduler.check_no_step_is_missed()
            if strays := self._scheduler.strays():
                raise Fatal(f"the handler returned before step `{strays[0]}` had finished; await every step")
            self._refuses_waits = not self._scheduler.has_unsettled()
            self._scheduler.drop_waits()
            await self._join()
        finally:
            self._has_returned = True
            self._scheduler.check_no_step_is_missed()
            self._scheduler.close()
        return result

    async def _join(self) -> None:
        """Waits for what the handler has left running, and raises if any of it has failed unnoticed."""
        activity = self._activity
        deadline = self._join_deadline()
        while True:
            await self._scheduler.drain()
            await activity.join(lambda: list(activity.running), deadline)
            if self._scheduler.is_drained() or time.monotonic() >= deadline:
                break
        activity.raise_unnoticed()
        if activity.running:
            raise Retry(
                f"the handler has returned, but its tasks didn't end in time: {leftovers.names_of(activity.running)}; "
                "await or cancel them, and start a task that outlives the job with "
                "`contextvars.Context().run(asyncio.create_task, …)`"
            )

    def _join_deadline(self) -> float:
        timeout = self._attempt.job.timeout_ms / 1000
        return self._attempt.deadline - min(REPORT_MARGIN, timeout / 10)

    async def _finish_stored_steps(self, error: BaseException) -> None:
        """Called when the attempt fails. Makes the job dead if a retry would skip work that isn't done."""
        if self.cancel_reason:
            return
        if self._stored_steps:
            deadline = min(time.monotonic() + leftovers.GRACE, self._join_deadline())
            with suppress(asyncio.CancelledError):
                await self._activity.join(lambda: list(self._tasks_of_stored_steps()), deadline)
        if self._fatal is None:
            self._fatal = self._lost_work(error)

    def _tasks_of_stored_steps(self) -> dict[asyncio.Future[Any], str]:
        running = self._activity.running
        return {task: name for task, step in running.items() if (name := self._stored_step(step)) and not task.done()}

    def _lost_work(self, error: BaseException | None) -> Fatal | None:
        """Returns why the attempt must not end now, with `error` or else by a suspension."""
        for future, origin in self._activity.checked.items():
            is_unhandled = leftovers.is_unretrieved(future) or leftovers.has_led_to(future, error)
            if origin.is_applications and is_unhandled and (name := self._stored_step(origin.step)):
                return _fatal(leftovers.failed_late(name), leftovers.exception_of(future))
        for task, name in self._tasks_of_stored_steps().items():
            return _fatal(leftovers.cut_off(name, task), error)
        return None

    async def _step(self, name: str, work: Callable[[], object]) -> Any:
        if task := asyncio.current_task():
            self._activity.check(task)
        is_nested = self._is_in_step()
        with ExitStack() as running:

            async def begin() -> Begun:
                running.enter_context(self._step_started(name))
                return await asyncio.wrap_future(self._begin_step(name))

            running.callback(self._settle, name)
            # A nested step has no turn, because a replay of the outer step never reaches it.
            if not is_nested:
                running.enter_context(self._scheduler.unsettled(name))
            begun = await (begin() if is_nested else self._scheduler.begin(name, begin))
            if begun.has_outcome():
                return self._replay(name, begun, is_nested)
            return await self._perform(name, work, begun, is_nested)

    async def _perform(self, name: str, work: Callable[[], object], begun: Begun, is_nested: bool) -> Any:
        async def end(store: Callable[[bool], Future[Any]]) -> Any:
            def request(is_ordered: bool) -> Awaitable[Any]:
                return asyncio.wrap_future(store(is_ordered))

            return await (request(is_ordered=False) if is_nested else self._scheduler.end(name, request))

        try:
            with self._step_work(name, begun) as jobs, self._activity.watching(is_in_step=True):
                value = work()
                if inspect.isawaitable(value):
                    value = await value
                self._activity.raise_unnoticed(name)
        except Exception as error:
            failure = error
            await end(lambda is_ordered: self._fail_step(name, failure, is_nested, is_ordered=is_ordered))
            raise
        return await end(lambda is_ordered: self._finish_step(name, value, jobs, is_ordered=is_ordered))

    def _wait(self, wait: Wait, caller: FrameType) -> Coroutine[Any, Any, Any]:
        async def run() -> Any:
            if task := asyncio.current_task():
                self._activity.check(task)
            try:
                if self._refuses_waits:
                    self._fatal = Fatal(f"the wait `{wait.name}` began after the handler had returned; await its task")
                    raise self._fatal
                if self._has_returned:
                    raise asyncio.CancelledError
                return waits.outcome(wait, await self._scheduler.wait(wait))
            except asyncio.CancelledError:
                self._losers.add(wait.name)
                raise
            finally:
                self._settle(wait.name)

        if is_never_awaited(caller):
            self._fatal = Fatal(f"the wait `{wait.name}` isn't awaited; write `await`")
            raise self._fatal
        self._declare_wait(wait.name)
        return run()

    async def _history(self) -> list[str]:
        body = msgspec.json.encode({"lease": self._attempt.job.lease})
        request = self._io.submit(self._reporter.post(self._attempt, "step/history", body, _parse_history))
        return (await asyncio.wrap_future(request)).names

    async def _first(self, candidates: list[Wait], suspends: bool) -> First:
        if suspends and self._fatal is None:
            self._fatal = self._lost_work(None)
        if suspends and self._fatal is not None:
            raise self._fatal
        response = await asyncio.wrap_future(self._io.submit(self._send_waits(candidates, suspends)))
        if response is None:
            raise asyncio.CancelledError
        return First(response.index, response, response.poll_in_ms or 0)

    def _fail_replay(self, message: str) -> BaseException:
        if self._fatal is None:
            self._fatal = Retry(message)
        return self._fatal

    def _is_busy(self) -> bool:
        return bool(self._working) or self._activity.is_busy()

    def _add_timer(self, timer: Timer) -> Callable[[], None] | None:
        return None if self._has_returned else self._scheduler.add_timer(timer)

    def _is_library(self, frame: FrameType) -> bool:
        package = str(frame.f_globals.get("__name__", "")).partition(".")[0]
        return "-packages" in frame.f_code.co_filename and package not in (self._package, "jobq_client")


def _fatal(message: str, cause: BaseException | None) -> Fatal:
    fatal = Fatal(message)
    fatal.__cause__ = cause
    return fatal

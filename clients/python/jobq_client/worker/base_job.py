"""What blocking and async jobs share: their fields, and the state of their steps, waits and follow-ups."""

import asyncio
import inspect
import json
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import Future
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Generic, TypeVar

import msgspec
from typing_extensions import Unpack

from ..encoding import encode, printable
from ..errors import DatabaseLocked, EncodingError, JobqError, LeaseLost
from ..http.transport import json_as, no_content
from ..job import Progress
from ..job_type import JobType, P
from ..new_job import JobOptions, NewJob, json_array
from ..outcomes import Fatal, Retry
from ..threads import LoopThread
from .attempt import Attempt, CancelReason, current_attempt
from .failures import FailedStep, Failures, StepFailure
from .follow_up import FollowUp
from .job_log import Level, add_line
from .report import Report, completed, raised
from .reporter import Reporter, is_transient
from .scheduler import Wait
from .wait_gate import WaitGate
from .waits import Response

T = TypeVar("T")

# The job and the name of the step whose work is running.
_current_step: ContextVar["tuple[BaseRunningJob, str] | None"] = ContextVar("current_step", default=None)


@dataclass
class _StoredFailure:
    error: str
    details: str
    caught_by: str


@dataclass
class Begun:
    value: str | None
    failure: _StoredFailure | None
    interrupted: int

    def has_outcome(self) -> bool:
        return self.value is not None or self.failure is not None


@dataclass
class _Work:
    """A step whose work is running."""

    interrupted: int
    follow_ups: list[FollowUp]


_parse_begun = json_as(Begun)
_parse_response = json_as(Response)


class BaseRunningJob(Generic[P]):
    def __init__(self, attempt: Attempt, payload: P, reporter: Reporter, io: LoopThread) -> None:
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

        self._attempt, self._reporter, self._io = attempt, reporter, io
        self._lock = threading.Lock()
        self._follow_ups: list[FollowUp] = []
        self._uncommitted_ids: set[str] = set()
        self._step_names: set[str] = set()
        self._unfinished_steps: set[str] = set()
        # The waits that have lost a race or were cancelled, and that may therefore be made again.
        self._losers: set[str] = set()
        # One future for each step that has started, which is done when the step has ended.
        self._started_steps: set[Future[None]] = set()
        self._started_waits: set[Future[None]] = set()
        self._gate = WaitGate(attempt, self._running_steps)
        self._failures = Failures()
        # How many steps had failed when the handler did. It never saw the later failures.
        self._seen_failures = 0
        self._working: dict[str, _Work] = {}
        # For each step that has run in this attempt, the step whose work has started it.
        self._parents: dict[str, str | None] = {}
        # The steps whose values this attempt has stored.
        self._stored_steps: set[str] = set()
        # An error that ends the attempt even if the handler catches it.
        self._fatal: Fatal | Retry | None = None
        # The step or wait that gave up on SQLite's write lock. The attempt fails even if the handler catches the error,
        # because it would otherwise skip a wait, or complete without the step's follow-up jobs.
        self._locked_step: str | None = None
        self._allows_steps = True
        self._has_ended = False

    @property
    def cancel_reason(self) -> CancelReason | None:
        """Why `cancelled` is set. After `lost` (the lease), `stopping` (the worker) or `suspended`, the job reruns."""
        return self._attempt.cancel_reason

    @property
    def interrupted(self) -> int:
        """Inside a step: how many earlier attempts began it without finishing. Each may have had side effects."""
        step, working = _current_step.get(), self._working.copy()
        if step is not None and step[0] is self and step[1] in working:
            return working[step[1]].interrupted
        # A thread that a step has started doesn't inherit its context.
        return max((work.interrupted for work in working.values()), default=0)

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
        with self._lock:
            self._pending_jobs().append(job)
            self._uncommitted_ids.add(job.id)
        return job.id

    def _pending_jobs(self) -> list[FollowUp]:
        running, step = [work.follow_ups for work in self._working.values()], _current_step.get()
        if self._has_ended:
            raise Fatal("a job was enqueued after the handler had returned; wait for everything that it starts")
        if step is not None and step[0] is self:
            if step[1] not in self._working:
                raise Fatal(f"step `{step[1]}` enqueued a job after it had ended; wait for everything that it starts")
            return self._working[step[1]].follow_ups
        if not running or current_attempt.get() is self._attempt:
            return self._follow_ups
        # A thread that a step has started doesn't inherit its context.
        if len(running) > 1:
            raise Fatal(
                "a thread enqueued a job while several steps were running; "
                "start it with `contextvars.copy_context().run`, so that it belongs to one of them"
            )
        return running[0]

    def _declare_step(self, name: str, work: object) -> None:
        if not callable(work):
            # The caller has probably done the work already, and a retry would repeat it.
            raise Fatal(f"step `{name}` got a {type(work).__name__} value; pass a function, such as `lambda: work(…)`")
        self._reserve(name)

    def _reserve(self, name: str) -> None:
        self._raise_if_locked()
        if self._fatal is not None:
            raise self._fatal
        with self._lock:
            if name in self._step_names:
                raise Fatal(f"duplicate step: `{name}` was used twice in this attempt; give each step its own name")
            self._step_names.add(name)
            self._failures.reach(name)
            self._unfinished_steps.add(name)

    def _raise_if_locked(self) -> None:
        if self._locked_step is not None:
            raise _database_locked(self._locked_step)

    @contextmanager
    def _step_started(self, name: str) -> Iterator[None]:
        ended: Future[None] = Future()
        with self._lock:
            if not self._allows_steps:
                raise _started_too_late(name)
            self._started_steps.add(ended)
        try:
            yield
        finally:
            with self._lock:
                self._started_steps.remove(ended)
                self._unfinished_steps.discard(name)
            ended.set_result(None)

    def _running_steps(self) -> list[Future[None]]:
        with self._lock:
            return list(self._started_steps)

    def _close_steps(self) -> list[Future[None]]:
        """Refuses further steps and waits, and returns a future for the end of each running one."""
        with self._lock:
            self._allows_steps = False
            self._seen_failures = len(self._failures.steps)
            return [*self._started_steps, *self._started_waits]

    def _begin_step(self, name: str) -> Future[Begun]:
        is_nested = self._is_in_step()

        def parse(body: bytes | None) -> Begun:
            begun = _parse_begun(body)
            if not (begun.has_outcome() or is_nested):
                self._refuse_other_path(self._failures.replaced_by(name, begun.interrupted))
            self._failures.move_on()
            return begun

        return self._post_step("begin", name, {}, parse)

    def _refuse_other_path(self, step: FailedStep | None) -> None:
        """Raises if a replayed failure has led the handler elsewhere. It could then do a second thing in its place."""
        if step is not None:
            self._fatal = Fatal(step.not_caught_again())
            raise self._fatal

    def _is_in_step(self) -> bool:
        return self._enclosing_step() is not None

    def _enclosing_step(self) -> str | None:
        """Returns the name of the running step that the calling code belongs to."""
        name = self._originating_step()
        return name if name in self._working else None

    def _originating_step(self) -> str | None:
        """Like `_enclosing_step`, but the step may have ended."""
        step = _current_step.get()
        if step is None or step[0] is not self:
            return None
        return step[1]

    def _stored_step(self, name: str | None) -> str | None:
        """Returns the outermost stored step among `name` and those around it. A replay never reaches the others."""
        stored = None
        while name is not None:
            if name in self._stored_steps:
                stored = name
            name = self._parents[name]
        return stored

    def _replay(self, name: str, begun: Begun, is_nested: bool) -> Any:
        """Returns or raises the outcome that an earlier attempt has stored."""
        if (stored := begun.failure) is not None:
            raise self._failures.replay(name, StepFailure(stored.error, stored.details, stored.caught_by), is_nested)
        return json.loads(begun.value or "null")

    @contextmanager
    def _step_work(self, name: str, begun: Begun) -> Iterator[list[FollowUp]]:
        """Collects the jobs that are enqueued while the step's work runs."""
        if self.cancel_reason:
            raise _attempt_is_over(self.cancel_reason)
        with self._lock:
            work = self._working[name] = _Work(begun.interrupted, [])
            self._parents[name] = self._originating_step()
        token = _current_step.set((self, name))
        try:
            yield work.follow_ups
        finally:
            _current_step.reset(token)
            with self._lock:
                del self._working[name]

    def _finish_step(self, name: str, value: object, jobs: list[FollowUp], is_ordered: bool) -> Future[Any]:
        """Stores the value. The future's result is the value as a later attempt would get it."""
        try:
            text = encode(require_evaluated(value, f"step `{name}`"), "its value")
        except (EncodingError, Fatal) as error:
            raise self._fail_for_good(name, error) from None

        def parse(body: bytes | None) -> Any:
            no_content(body)
            self._failures.move_on()
            with self._lock:
                self._stored_steps.add(name)
                self._uncommitted_ids.difference_update(job.id for job in jobs)
            return json.loads(text)

        fields = {"value": msgspec.Raw(text), "enqueue": msgspec.Raw(json_array(jobs)), "ordered": is_ordered}
        return self._post_step("finish", name, fields, parse)

    def _fail_step(self, name: str, error: Exception, is_nested: bool, is_ordered: bool) -> Future[None]:
        """Stores the failure, unless it only says that the attempt is over."""
        if self.cancel_reason or self._locked_step is not None:
            return self._io.submit(asyncio.sleep(0))
        failure = self._failures.add(name, error, is_nested)
        fields = {"error": failure.message, "details": failure.details, "ordered": is_ordered}
        return self._post_step("fail", name, fields, no_content)

    def _retry_failed_steps(self, error: BaseException) -> list[Future[None]]:
        """If the attempt ends with the failures of steps, lets the next attempt run those steps again."""
        if self.cancel_reason or self._fatal or self._locked_step is not None:
            return []
        failed = self._failures.behind(error)
        for step in failed:
            if self._failures.was_left_differently(step):
                self._fatal = Fatal(step.not_caught_again())
                return []
        unseen = self._failures.steps[self._seen_failures :]
        return [self._post_step("retry", step.name, {}, no_content) for step in (*failed, *unseen)]

    def _post_step(
        self, action: str, name: str, fields: Mapping[str, object], parse: Callable[[bytes | None], T]
    ) -> Future[T]:
        body = msgspec.json.encode({"lease": self._attempt.job.lease, "name": name, **fields})

        async def post() -> T:
            await self._gate.admit_step()
            if self.cancel_reason == "suspended":
                raise _attempt_is_over(self.cancel_reason)
            if action == "begin":
                self._raise_if_locked()
            try:
                return await self._reporter.post(self._attempt, f"step/{action}", body, parse)
            except DatabaseLocked:
                # A finished step isn't stored later either, because its writes may be in the transaction that holds
                # the lock, which this error rolls back.
                self._locked_step = name
                raise _database_locked(name) from None
            except JobqError as error:
                if isinstance(error, LeaseLost) or is_transient(error):
                    raise
                raise self._fail_for_good(name, error) from None

        return self._io.submit(post())

    def _fail_for_good(self, name: str, error: Exception) -> Fatal:
        """A retry would repeat the step's effect, and then fail in the same way."""
        self._fatal = Fatal(f"step `{name}` can't be stored: {error}")
        return self._fatal

    def _declare_wait(self, name: str) -> None:
        """Its errors end the job even if they are caught, because the handler would otherwise skip the wait."""
        try:
            if self._is_in_step() and (step := _current_step.get()):
                raise Fatal(f"the wait `{name}` is inside step `{step[1]}`, which would run again; move it out")
            if name in self._losers:
                self._losers.remove(name)
                self._step_names.remove(name)
            self._reserve(name)
        except Fatal as error:
            self._fatal = error
            raise

    def _start_wait(self, waits: Sequence[Wait]) -> Future[Response | None]:
        """Suspends the job once no step is running. The future's result is `None` if the attempt is over."""

        async def send() -> Response | None:
            async with self._gate.admit_wait():
                return await self._send_waits(waits, suspends=True)

        ended: Future[None] = Future()
        with self._lock:
            response = self._io.submit(send())
            self._started_waits.add(ended)
        response.add_done_callback(lambda _: ended.set_result(None))
        return response

    async def _send_waits(self, waits: Sequence[Wait], suspends: bool) -> Response | None:
        attempt = self._attempt
        if attempt.cancel_reason:
            return None
        for wait in waits:
            self._check_wait(wait)
        if suspends:
            self._refuse_other_path(self._failures.handled_differently())
        names = "`, `".join(wait.name for wait in waits[:3])
        body = msgspec.json.encode({"lease": attempt.job.lease, "waits": waits, "poll": not suspends})
        try:
            if suspends:
                await self._reporter.flush_updates(attempt)
            response = await self._reporter.post(attempt, "step/wait-for-first", body, _parse_response)
        except DatabaseLocked:
            self._locked_step = names
            raise _database_locked(names) from None
        except JobqError as error:
            if not isinstance(error, LeaseLost) and not is_transient(error):
                self._fatal = Fatal(f"the wait `{names}` was refused: {error}")
                raise self._fatal from None
            attempt.cancel("lost")
        else:
            if response.suspended:
                attempt.cancel("suspended")
            elif response.index is not None:
                self._failures.move_on()
        return None if attempt.cancel_reason else response

    def _check_wait(self, wait: Wait) -> None:
        self._raise_if_locked()
        if not self._allows_steps:
            raise _started_too_late(wait.name)
        for id in wait.ids or ():
            if id in self._uncommitted_ids:
                self._fatal = Fatal(
                    f"`{wait.name}` can't wait for job {id}, which isn't committed yet; "
                    "enqueue it inside a step, and wait for it after that step has finished"
                )
                raise self._fatal

    def _settle(self, name: str) -> None:
        """Records that a step or wait no longer keeps the job from completing."""
        with self._lock:
            self._unfinished_steps.discard(name)

    def _end(self, result: object, error: BaseException | None) -> Report:
        """Returns the report for a handler that has returned `result` or raised `error`."""
        with self._lock:
            self._has_ended, self._allows_steps = True, False
            unfinished = min(self._unfinished_steps, default=None)
        if self._locked_step is not None and not isinstance(error, DatabaseLocked):
            error = _database_locked(self._locked_step)
        # An exception can be falsy, for example if it is an empty collection of errors.
        if (error := self._fatal or error) is not None:
            return raised(error)
        try:
            require_evaluated(result, "the handler")
            self._refuse_other_path(self._failures.handled_differently())
            if unfinished is not None:
                raise Fatal(f"the handler returned before step `{unfinished}` had finished; await every step")
            return completed(encode(result, "result"), json_array(self._follow_ups) if self._follow_ups else None)
        except Exception as problem:
            return raised(Fatal(str(problem)))


def _started_too_late(name: str) -> Fatal:
    return Fatal(f"step `{name}` started after the handler had ended; wait for everything that it starts")


def _database_locked(name: str) -> DatabaseLocked:
    detail = f"step `{name}` can't be recorded: a connection, possibly the handler's own, holds SQLite's write lock"
    hint = "commit or roll back before a step, sleep or wait, and before a step's function returns"
    return DatabaseLocked(503, {"code": "database_locked", "detail": detail, "hint": hint})


def _attempt_is_over(reason: CancelReason) -> LeaseLost:
    return LeaseLost(409, {"code": "lease_lost", "detail": f"the attempt is over: {reason}"})


def require_evaluated(value: T, source: str) -> T:
    """Raises `Fatal` for a value that stands for work that hasn't been done yet."""
    if inspect.iscoroutine(value):
        value.close()
    if inspect.isawaitable(value) or inspect.isgenerator(value) or inspect.isasyncgen(value):
        remedy = "await it in an `async def` handler" if inspect.isawaitable(value) else "don't use `yield`"
        raise Fatal(f"{source} returned a {type(value).__name__} instead of doing its work; {remedy}")
    return value

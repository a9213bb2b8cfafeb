"""The `Host` of a handler in a worker, on the daemon's HTTP API."""

import asyncio
import logging
import threading
import time
from collections.abc import Callable, Coroutine, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from types import FrameType
from typing import Any, Literal, TypeVar

import msgspec

from ..client.http.transport import json_as, no_content
from ..client.job import Progress
from ..client.threads import LoopThread
from ..errors import DatabaseLocked, JobqError, LeaseLost, Suspended
from ..handler.answers import Answer, Fatal, RetryAfter, Snooze, answer_to, described
from ..handler.context import Refused
from ..handler.host import Details
from ..http import Request, Response
from ..values.duration import milliseconds
from ..values.encoding import printable
from ..values.new_job import NewJob, json_array
from ..workflow.failure import Failure, failure_of
from ..workflow.host import is_blocking
from ..workflow.step import Outcome, Step, Try, name_of
from ..workflow.wait import FinishedJob, NotOver, Over, Wait
from . import requests
from .attempt import Attempt
from .follow_up import FollowUps
from .history import History, HistoryResponse, parse_results
from .job_log import add_line
from .redaction import redact_error
from .report import Report, completed, without_result
from .reporter import Reporter, is_transient
from .task_checks import TaskChecks

T = TypeVar("T")

log = logging.getLogger("jobq")


@dataclass
class _Begun:
    state: Literal["open", "finished", "failed", "backoff"]
    value: str | None
    failure: Failure | None
    earlier_tries: int


@dataclass
class _Failed:
    failure: Failure | None


@dataclass
class _Patched:
    patched: bool


@dataclass
class _First:
    index: int | None
    value: str | None
    jobs: list[FinishedJob]
    """Each `result` is still JSON text."""
    poll_in_ms: int | None


_parse_history = json_as(HistoryResponse)
_parse_begun = json_as(_Begun)
_parse_failed = json_as(_Failed)
_parse_patched = json_as(_Patched)
_parse_first = json_as(_First)


class HttpHost:
    """Implements `handler.host.Host`. The requests run on the `io` loop."""

    def __init__(self, attempt: Attempt, package: str, reporter: Reporter, io: LoopThread) -> None:
        """`package` is the top-level package of the handler, whose code is never taken for a library's."""
        self.checks = TaskChecks(self.is_library)
        self._attempt = attempt
        self._package = package
        self._reporter = reporter
        self._io = io
        self._started_at = time.time()
        self._follow_ups = FollowUps(attempt.job)
        self._history: History | None = None
        self._withheld: str | None = None
        self._reached: list[str] = []
        self._reached_early: set[str] = set()
        """The names that were reached before any job was enqueued outside every step."""
        self._has_returned = False
        # Whether the worker was stopping when a step or a wait last ended. The daemon then begins no more steps.
        self._is_stopping = False

    def completion(self, result: str) -> Report:
        """Returns the report for a handler that has returned this JSON."""
        self._has_returned = True
        follow_ups = self._follow_ups.take(None)
        report = completed(result, json_array(follow_ups) if follow_ups else None, self._reached)
        return report if self._withheld is None else without_result(report, self._withheld)

    def withhold_result(self, reason: str) -> None:
        self._withheld = reason

    def details(self) -> Details:
        job = self._attempt.job
        return Details(
            enqueued_at=job.created_at,
            scheduled_at=job.scheduled_at,
            started_at=datetime.fromtimestamp(self._started_at, UTC),
            timeout=job.timeout_ms / 1000,
            memory_limit=None,
            fuel_limit=None,
            traceparent=job.traceparent,
        )

    def remaining_seconds(self) -> float:
        return max(0.0, self._attempt.deadline - time.monotonic())

    def is_cancelled(self) -> bool:
        return self._attempt.cancel_reason is not None

    def progress(self, percent: int, message: str) -> None:
        self._attempt.progress = Progress(percent, message)

    def enqueue(self, step: str | None, job: NewJob) -> str:
        if self._has_returned:
            raise Fatal("a job was enqueued after the handler had returned; wait for everything that it starts")
        secrets = self._reporter.secrets
        if secrets and (secret := secrets.found_in(job.json.decode())):
            raise Refused(
                f"the type, payload, key or options of the follow-up job contain the secret {secret}, which must not "
                f"be stored; grant the secret to `{secrets.redact(job.type)}` as well"
            )
        return self._follow_ups.add(step, job)

    def send(self, request: Request) -> Response:
        return requests.send(request)

    async def history(self) -> list[str]:
        return (await self._load_history()).names

    async def begin(self, step: Step) -> Try | Outcome | None:
        self._refuse_secret(f"step `{step.name}`", "name", step.name)
        if stored := (await self._load_history()).replay_step(step.name):
            return stored
        fields = {"name": step.name, "parent": name_of(step.parent), "once": step.once, **self._state()}
        begun = await self._post("begin", f"step `{step.name}`", fields, _parse_begun)
        if begun.state == "open":
            # These are the jobs of an earlier try.
            self._follow_ups.take(step.name)
            return Try(step, begun.earlier_tries)
        if begun.state == "backoff":
            return None
        return Outcome(begun.failure or begun.value or "null")

    async def finish(self, run: Try, value: str) -> None:
        self._refuse_secret(f"step `{run.step.name}`", "value", value)
        jobs = self._follow_ups.take(run.step.name)
        fields = {
            "name": run.step.name,
            "value": msgspec.Raw(value),
            "enqueue": msgspec.Raw(json_array(jobs)),
            "reached": self._reached,
        }
        await self._post("finish", f"step `{run.step.name}`", fields, no_content)
        self._follow_ups.mark_committed(jobs)
        self._note_end()

    async def fail(self, run: Try, error: BaseException) -> Failure | None:
        name = run.step.name
        answer = answer_to(error)
        if not self._attempt.cancel_reason and not isinstance(answer, Snooze):
            text = redact_error(self._reporter.secrets, described(error))
            add_line(self._attempt, f"step `{name}` failed: {text}", "warn")
            log.warning("step `%s` of %s has failed", name, self._attempt, exc_info=error)
        fields = {"name": name, "failure": failure_of(error), "tries": run.step.tries, **_retry_of(answer)}
        failed = await self._post("fail", f"step `{name}`", fields, _parse_failed)
        self._note_end()
        return failed.failure

    async def wait_for_first(self, waits: list[Wait]) -> Over:
        if stored := (await self._load_history()).replay_waits(waits):
            return stored
        if problem := self.checks.lost_work(None):
            raise self.abort(problem)
        # The daemon accepts no log line once it has suspended the job.
        await self._request(self._flush_updates(_subject_of(waits)))
        first = await self._first(waits, poll=False)
        if isinstance(first, NotOver):
            await self._request(self._mark_suspended())
            raise self._unwinding()
        return first

    async def poll_waits(self, waits: list[Wait]) -> Over | NotOver:
        return (await self._load_history()).replay_waits(waits) or await self._first(waits, poll=True)

    async def patched(self, id: str, parent: Try | None, is_retired: bool) -> bool:
        self._refuse_secret(f"the patch `{id}`", "name", id)
        fields = {"id": id, "parent": name_of(parent), "retired": is_retired, "reached": self._reached}
        answer = await self._post("patched", f"the patch `{id}`", fields, _parse_patched)
        return answer.patched

    def reach(self, name: str) -> None:
        self._reached.append(name)
        if not self._follow_ups.has_any_outside_steps():
            self._reached_early.add(name)

    def abort(self, message: str) -> BaseException:
        if not self._has_returned:
            self._io.call(self._attempt.abort, printable(message))
        return self._unwinding()

    def raise_unnoticed(self, run: Try) -> None:
        self.checks.raise_unnoticed(run)

    def leftover_tasks(self) -> list[asyncio.Future[Any]]:
        return list(self.checks.leftovers())

    def is_library(self, frame: FrameType) -> bool:
        package = str(frame.f_globals.get("__name__", "")).partition(".")[0]
        return "-packages" in frame.f_code.co_filename and package != self._package

    def is_handler_thread(self) -> bool:
        return threading.get_ident() == self._attempt.thread

    def _refuse_secret(self, subject: str, part: str, text: str) -> None:
        """A replay needs names and values as they were, so they can't be redacted."""
        if secret := self._reporter.secrets.found_in(text):
            raise self.abort(
                f"{subject} was refused: its {part} contains the secret {secret}, which must not be stored"
            )

    def _state(self) -> dict[str, object]:
        return {"reached": self._reached, "stopping": self._is_stopping}

    def _note_end(self) -> None:
        """Called when a step or a wait has ended, so that the steps that it makes ready begin together or not at all."""
        self._is_stopping = self._reporter.is_stopping()

    def _unwinding(self) -> BaseException:
        """Returns the exception that the handler gets once its attempt is over."""
        if self._attempt.interrupt is not None:
            return asyncio.CancelledError()
        return Suspended(f"the attempt is over: {self._attempt.cancel_reason or 'refused'}")

    async def _request(self, request: Coroutine[Any, Any, T]) -> T:
        response = self._io.submit(request)
        return response.result() if is_blocking.get() else await asyncio.wrap_future(response)

    async def _load_history(self) -> History:
        if self._history is None:
            response = HistoryResponse([], [])
            if self._attempt.job.has_steps:
                response = await self._post("history", "the history", {}, _parse_history)
            self._history = History(response)
        return self._history

    async def _first(self, waits: list[Wait], poll: bool) -> Over | NotOver:
        for wait in waits:
            self._refuse_secret(f"the wait `{wait.name}`", "name", wait.name)
            if id := self._follow_ups.first_uncommitted(wait.ids or []):
                raise self.abort(
                    f"`{wait.name}` can't wait for job {id}, which isn't committed yet; "
                    "enqueue it inside a step, and wait for it after that step has finished"
                )
        follows_enqueue = any(wait.is_for_signal() and wait.name not in self._reached_early for wait in waits)
        fields = {"waits": waits, "poll": poll, "follows_enqueue": follows_enqueue, **self._state()}
        first = await self._post("wait-for-first", _subject_of(waits), fields, _parse_first)
        if first.index is None:
            return NotOver(first.poll_in_ms or 0)
        self._note_end()
        return Over(first.index, first.value, parse_results(first.jobs))

    async def _post(
        self, action: str, subject: str, fields: Mapping[str, object], parse: Callable[[bytes | None], T]
    ) -> T:
        """Raises what ends the attempt, unless the daemon has accepted the request and the attempt still runs."""
        body = self._reporter.body(self._attempt, fields)
        try:
            return await self._request(self._reporter.post_step(self._attempt, action, body, parse))
        except DatabaseLocked:
            # A finished step isn't stored later either, because its writes may be in the transaction that holds the
            # lock, which this error rolls back.
            raise _database_locked(subject) from None
        except JobqError as error:
            if isinstance(error, LeaseLost) or is_transient(error):
                raise self._unwinding() from None
            # Another attempt would repeat the step's effect, and be refused in the same way.
            problem = "can't be stored" if action == "finish" else "was refused"
            raise self.abort(f"{subject} {problem}: {error}") from None

    async def _mark_suspended(self) -> None:
        self._attempt.cancel("suspended")

    async def _flush_updates(self, subject: str) -> None:
        try:
            await self._reporter.flush_updates(self._attempt)
        except DatabaseLocked:
            raise _database_locked(subject) from None


def _retry_of(answer: Answer) -> dict[str, object]:
    match answer:
        case Fatal():
            return {"fatal": True}
        case Snooze():
            return {"snooze_ms": milliseconds(answer.seconds)}
        case RetryAfter():
            return {"retry_in_ms": milliseconds(answer.seconds)}
    return {}


def _subject_of(waits: list[Wait]) -> str:
    return f"the wait `{waits[0].name}`"


def _database_locked(subject: str) -> DatabaseLocked:
    detail = f"{subject} can't be recorded: a connection, possibly the handler's own, holds SQLite's write lock"
    hint = "commit or roll back before a step, sleep or wait, and before a step's function returns"
    return DatabaseLocked(503, {"code": "database_locked", "detail": detail, "hint": hint})

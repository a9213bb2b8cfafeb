"""The daemon's steps and waits, as a `Workflow` needs them."""

import asyncio
import inspect
import json
import logging
import threading
from collections.abc import Callable, Coroutine, Mapping
from contextvars import Context
from dataclasses import dataclass
from types import FrameType
from typing import Any, Literal, TypeVar

import msgspec

from ..answers import Fatal, Retry, Snooze, Suspended
from ..encoding import encode, printable
from ..errors import DatabaseLocked, EncodingError, JobqError, LeaseLost
from ..http.transport import json_as, no_content
from ..new_job import json_array
from ..threads import LoopThread
from ..workflow.failure import Failure, failure_of
from ..workflow.step import Outcome, Step, Try, name_of
from ..workflow.wait import FinishedJob, NotOver, Over, Wait
from .attempt import Attempt
from .follow_up import FollowUps
from .job_log import add_line
from .report import decisive, describe
from .reporter import Reporter, is_transient

T = TypeVar("T")

log = logging.getLogger("jobq")


@dataclass
class _History:
    names: list[str]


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


_parse_history = json_as(_History)
_parse_begun = json_as(_Begun)
_parse_failed = json_as(_Failed)
_parse_patched = json_as(_Patched)
_parse_first = json_as(_First)


class DaemonHost:
    """Implements `workflow.host.Host` for a `def` handler: each call blocks. The requests run on the `io` loop."""

    def __init__(self, attempt: Attempt, reporter: Reporter, io: LoopThread) -> None:
        self.follow_ups = FollowUps()
        self.reached: list[str] = []
        self._attempt = attempt
        self._reporter = reporter
        self._io = io

    async def history(self) -> list[str]:
        if not self._attempt.job.has_steps:
            return []
        history = await self._post("history", "the history", {}, _parse_history)
        return history.names

    async def begin(self, step: Step) -> Try | Outcome | None:
        fields = {"name": step.name, "parent": name_of(step.parent), "once": step.once, "reached": self.reached}
        begun = await self._post("begin", f"step `{step.name}`", fields, _parse_begun)
        if begun.state == "open":
            return Try(step, begun.earlier_tries)
        if begun.state == "backoff":
            return None
        return Outcome(begun.failure or begun.value or "null")

    async def finish(self, run: Try, value: str) -> None:
        jobs = self.follow_ups.take(run)
        fields = {
            "name": run.step.name,
            "value": msgspec.Raw(value),
            "enqueue": msgspec.Raw(json_array(jobs)),
            "reached": self.reached,
        }
        await self._post("finish", f"step `{run.step.name}`", fields, no_content)
        self.follow_ups.mark_committed(jobs)

    async def fail(self, run: Try, error: BaseException) -> Failure | None:
        name = run.step.name
        self._log_failure(name, error)
        fields = {"name": name, "failure": failure_of(error), "tries": run.step.tries, **_retry_of(decisive(error))}
        failed = await self._post("fail", f"step `{name}`", fields, _parse_failed)
        return failed.failure

    async def wait_for_first(self, waits: list[Wait]) -> Over:
        # The daemon accepts no log line once it has suspended the job.
        await self._request(self._flush_updates(_subject_of(waits)))
        first = await self._first(waits, poll=False)
        if isinstance(first, NotOver):
            await self._request(self._mark_suspended())
            raise self._unwinding()
        return first

    async def poll_waits(self, waits: list[Wait]) -> Over | NotOver:
        return await self._first(waits, poll=True)

    async def patched(self, id: str, parent: Try | None) -> bool:
        fields = {"id": id, "parent": name_of(parent), "reached": self.reached}
        answer = await self._post("patched", f"the patch `{id}`", fields, _parse_patched)
        return answer.patched

    def reach(self, name: str) -> None:
        self.reached.append(name)

    def abort(self, message: str) -> BaseException:
        self._io.call(self._attempt.abort, printable(message))
        return self._unwinding()

    def encode(self, step: str, value: object) -> str:
        try:
            return encode(require_evaluated(value, f"step `{step}`"), "its value").decode()
        except EncodingError as error:
            raise Fatal(f"step `{step}` can't be stored: {error}") from None

    def raise_unnoticed(self, run: Try) -> None:
        """Does nothing, because the threads of a `def` handler aren't watched."""

    def leftover_tasks(self) -> list[asyncio.Future[Any]]:
        return []

    def is_library(self, frame: FrameType) -> bool:
        return "-packages" in frame.f_code.co_filename

    def is_handler_thread(self) -> bool:
        return threading.get_ident() == self._attempt.thread

    def _unwinding(self) -> BaseException:
        """Returns the exception that the handler gets once its attempt is over."""
        return Suspended(f"the attempt is over: {self._attempt.cancel_reason or 'refused'}")

    async def _request(self, request: Coroutine[Any, Any, T]) -> T:
        return self._io.submit(request).result()

    async def _first(self, waits: list[Wait], poll: bool) -> Over | NotOver:
        for wait in waits:
            if id := self.follow_ups.first_uncommitted(wait.ids or []):
                raise self.abort(
                    f"`{wait.name}` can't wait for job {id}, which isn't committed yet; "
                    "enqueue it inside a step, and wait for it after that step has finished"
                )
        fields = {"waits": waits, "poll": poll, "reached": self.reached}
        first = await self._post("wait-for-first", _subject_of(waits), fields, _parse_first)
        if first.index is None:
            return NotOver(first.poll_in_ms or 0)
        jobs = [FinishedJob(job.id, job.status, json.loads(job.result or "null"), job.error) for job in first.jobs]
        return Over(first.index, first.value, jobs)

    async def _post(
        self, action: str, subject: str, fields: Mapping[str, object], parse: Callable[[bytes | None], T]
    ) -> T:
        """Raises what ends the attempt, unless the daemon has accepted the request and the attempt still runs."""
        body = msgspec.json.encode({"lease": self._attempt.job.lease, **fields})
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

    def _log_failure(self, step: str, error: BaseException) -> None:
        if self._attempt.cancel_reason or isinstance(decisive(error), Snooze):
            return
        add_line(self._attempt, f"step `{step}` failed: {describe(error)}", "warn")
        # Without the attempt's context, a `JobLogHandler` doesn't add the line a second time.
        details = (type(error), error, error.__traceback__)
        Context().run(log.warning, "step `%s` of %s has failed", step, self._attempt, exc_info=details)


def require_evaluated(value: T, source: str) -> T:
    """Raises `Fatal` for a value that stands for work that hasn't been done yet."""
    if inspect.iscoroutine(value):
        value.close()
    if inspect.isawaitable(value) or inspect.isgenerator(value) or inspect.isasyncgen(value):
        remedy = "await it in an `async def` handler" if inspect.isawaitable(value) else "don't use `yield`"
        raise Fatal(f"{source} returned a {type(value).__name__} instead of doing its work; {remedy}")
    return value


def _retry_of(error: BaseException) -> dict[str, object]:
    if isinstance(error, Fatal):
        return {"fatal": True}
    if isinstance(error, Snooze):
        return {"snooze_ms": round(error.delay * 1000)}
    if isinstance(error, Retry) and error.after is not None:
        return {"retry_in_ms": round(error.after * 1000)}
    return {}


def _subject_of(waits: list[Wait]) -> str:
    return f"the wait `{waits[0].name}`"


def _database_locked(subject: str) -> DatabaseLocked:
    detail = f"{subject} can't be recorded: a connection, possibly the handler's own, holds SQLite's write lock"
    hint = "commit or roll back before a step, sleep or wait, and before a step's function returns"
    return DatabaseLocked(503, {"code": "database_locked", "detail": detail, "hint": hint})

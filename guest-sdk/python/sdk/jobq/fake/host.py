"""The `Host` of one attempt in a test."""

import asyncio
import copy
import json
import logging
import math
import threading
from types import FrameType
from typing import Any

from ..handler.answers import Answer, Fatal, Retry, Snooze, answer_to
from ..handler.host import Details
from ..http import Request, Response
from ..values.encoding import to_json
from ..values.new_job import NewJob
from ..workflow.failure import Failure, failure_of
from ..workflow.step import Outcome, Step, Try, name_of
from ..workflow.wait import FinishedJob, NotOver, Over, Wait
from .clients import RecordedJob
from .responses import Send
from .steps import FakeSteps, Record

# The limits of the host.
MAX_NAME = 128
MAX_VALUE = 512 * 1024
MAX_TOTAL = 16 * 1024 * 1024
MAX_STEPS = 1000

# The snooze of a wait that has no deadline, in seconds.
INDEFINITELY = 366 * 86_400

# How long a handler with a running step waits before it asks about its waits again.
POLL_MS = 10


class Crash(BaseException):
    """A crash simulated by FakeSteps. `except Exception` doesn't catch it."""


class Ended(BaseException):
    """The host has ended the attempt. `FakeContext.run` raises `answer`, even if the handler catches this."""

    def __init__(self, answer: Answer) -> None:
        super().__init__(f"{answer}; call the handler with FakeContext.run to get this as {type(answer).__name__}")
        self.answer = answer


class FakeHost:
    """Implements `handler.host.Host`."""

    def __init__(
        self, store: FakeSteps, max_attempts: int, details: Details, remaining: float, cancelled: bool, send: Send
    ) -> None:
        self.ended: Ended | None = None
        self.requests: list[Request] = []
        self.is_sending = False
        self.shown: list[tuple[int, str]] = []
        self.enqueued: list[RecordedJob] = []
        self.committed: list[str] = []
        # The job ids of each step that has begun and not ended. Those of None were enqueued outside steps.
        self.uncommitted: dict[str | None, list[str]] = {None: []}
        self._store = store
        self._max_attempts = max_attempts
        self._details = details
        self._now = details.started_at.timestamp()
        self._remaining = remaining
        self._cancelled = cancelled
        self._send = send
        self._thread = threading.get_ident()
        self._reached: set[str] = set()
        self._reached_early: set[str] = set()
        """The names that were reached before any job was enqueued outside every step."""
        # The steps with nested steps that have failed. The host tries them again only in a later attempt.
        self._postponed: set[str] = set()

    def raise_if_ended(self) -> None:
        if self.ended is not None:
            raise self.ended

    def details(self) -> Details:
        return self._details

    def remaining_seconds(self) -> float:
        return self._remaining

    def is_cancelled(self) -> bool:
        return self._cancelled

    def progress(self, percent: int, message: str) -> None:
        self.raise_if_ended()
        self.shown.append((percent, message))

    def withhold_result(self, reason: str) -> None:
        logging.getLogger("jobq").warning("the result is withheld, because %s", reason)

    def enqueue(self, step: str | None, job: NewJob) -> str:
        self.raise_if_ended()
        id = self._store._new_job_id()
        self.uncommitted[step].append(id)
        self.enqueued.append(RecordedJob(id, job.type, json.loads(job.payload), job.options))
        return id

    def send(self, request: Request) -> Response:
        self.raise_if_ended()
        self.requests.append(request)
        self.is_sending = True
        try:
            response = self._send(request)
        finally:
            self.is_sending = False
        response.url = response.url or request.url
        return response

    def check_history(self, parent: str | None) -> None:
        """Fails the attempt unless it has reached everything that is recorded directly inside `parent`."""
        if name := self._unreached(parent):
            is_patch = self._store._records[name].kind == "patch"
            remedy = "; restore the call of `patched`, or call `retire_patch` in its place" if is_patch else ""
            raise self._diverge(f"it didn't reach `{name}`{remedy}")

    async def history(self) -> list[str]:
        return list(self._store._history)

    async def begin(self, step: Step) -> Try | Outcome | None:
        self._check_name(step.name)
        record = self._store._records.get(step.name) or Record(name_of(step.parent))
        if record.kind == "wait":
            raise self._diverge(f"`{step.name}` is a step, but was a wait")
        if step.name in self._store.values:
            return Outcome(json.dumps(self._store.values[step.name]))
        if record.failure is not None:
            return Outcome(record.failure)
        self.check_history(name_of(step.parent))
        if record.deadline > self._now:
            return None
        if step.once and record.tries > record.failed_tries:
            raise self.abort(f"step `{step.name}` was interrupted in an earlier attempt, and must not be repeated")
        self._record(step.name, record)
        self.uncommitted[step.name] = []
        record.tries += 1
        return Try(step, earlier=record.tries - 1)

    async def finish(self, run: Try, value: str) -> None:
        name = run.step.name
        self.check_history(parent=name)
        if len(value.encode()) > MAX_VALUE:
            raise self._refuse(name, f"it would store more than {MAX_VALUE} bytes")
        self._reserve(name, value)
        self._crash_before(name)
        children = self.uncommitted.pop(name)
        self.committed += children
        self._store._readable.update(children)
        self._store.values[name] = json.loads(value)
        self._settle(name)

    async def fail(self, run: Try, error: BaseException) -> Failure | None:
        name = run.step.name
        self._crash_before(name)
        del self.uncommitted[name]
        answer = answer_to(error)
        record = self._store._records[name]
        if isinstance(answer, Snooze):
            record.tries -= 1
        else:
            record.failed_tries += 1
        if isinstance(answer, Fatal) or record.failed_tries >= (run.step.tries or self._max_attempts):
            record.failure = failure_of(error)
            self._settle(name)
            return record.failure
        record.deadline = self._now + getattr(answer, "seconds", 0)
        if run.has_nested_steps:
            self._postponed.add(name)
        return None

    async def wait_for_first(self, waits: list[Wait]) -> Over:
        answer = await self.poll_waits(waits)
        if isinstance(answer, Over):
            return answer
        signals = [wait for wait in waits if wait.is_for_signal() and wait.name not in self._reached_early]
        if signals:
            raise self._refuse(
                signals[0].name,
                "a job that was enqueued outside every step isn't added until this job completes, so it can't lead to "
                "the signal; enqueue it inside a step",
            )
        deadline = min(self._store._records[wait.name].deadline for wait in waits)
        raise self._end(Snooze(seconds=min(deadline - self._now, INDEFINITELY)))

    async def poll_waits(self, waits: list[Wait]) -> Over | NotOver:
        """Of the waits that are over, a stored one comes first, then signals and jobs in order, and then deadlines."""
        store = self._store
        for wait in waits:
            self._check_name(wait.name)
            if not store._fits(wait):
                raise self._diverge(f"an earlier attempt used the name `{wait.name}` for other jobs or another step")
            if wait.name not in store.values and (refusal := store._refusal_of_jobs(wait.ids or [])):
                raise self._refuse(wait.name, refusal)
        if stored := [wait for wait in waits if wait.name in store.values]:
            return self._reply(waits, min(stored, key=lambda wait: store._history.index(wait.name)))

        self.check_history(parent=None)
        deadlines = {wait.name: self._deadline(wait) for wait in waits}
        for wait in waits:
            if (value := store._event(wait)) is not None:
                return self._finish_wait(waits, wait, value)
        due = [wait for wait in waits if deadlines[wait.name] <= self._now and wait.name not in self._postponed]
        if not due:
            return NotOver(POLL_MS)
        earliest = min(due, key=lambda wait: deadlines[wait.name])
        if earliest.backoff:
            return Over(waits.index(earliest))
        value = "timed_out" if earliest.is_for_signal() else round(deadlines[earliest.name] * 1000)
        return self._finish_wait(waits, earliest, value)

    async def patched(self, id: str, parent: Try | None, is_retired: bool) -> bool:
        marker, retired = f"patch:{id}", f"retired:{id}"
        self._check_name(marker)
        if parent is not None and parent.step.once:
            raise self._refuse(marker, "a step that runs only once can't contain steps")
        self._reached.add(marker)
        if marker in self._store._records or retired in self._store._records:
            return True
        if self._unreached(name_of(parent)):
            return False
        name = retired if is_retired else marker
        self._record(name, Record(name_of(parent), "retired patch" if is_retired else "patch"))
        self._store._history.append(name)
        return True

    def reach(self, name: str) -> None:
        self._reached.add(name)
        if not self.uncommitted[None]:
            self._reached_early.add(name)

    def abort(self, message: str) -> BaseException:
        return self._end(Fatal(message))

    def raise_unnoticed(self, run: Try) -> None:
        """Only the engine and workers watch for work that a step leaves behind."""

    def leftover_tasks(self) -> list[asyncio.Future[Any]]:
        return []

    def is_library(self, frame: FrameType) -> bool:
        return "site-packages" in frame.f_code.co_filename

    def is_handler_thread(self) -> bool:
        return threading.get_ident() == self._thread

    def _end(self, answer: Answer) -> Ended:
        if self.ended is None:
            self.ended = Ended(answer)
        return self.ended

    def _refuse(self, name: str, why: str) -> BaseException:
        return self.abort(f"step `{name}` was refused: {why}")

    def _diverge(self, how: str) -> BaseException:
        return self._end(Retry(f"the replay has left its history: {how}"))

    def _unreached(self, parent: str | None) -> str | None:
        for name, record in self._store._records.items():
            if record.parent == parent and record.kind != "retired patch" and name not in self._reached:
                return name
        return None

    def _record(self, name: str, record: Record) -> None:
        if name not in self._store._records and len(self._store._records) >= MAX_STEPS:
            raise self._refuse(name, f"a job has at most {MAX_STEPS} steps")
        self._store._records[name] = record

    def _reserve(self, name: str, value: str) -> None:
        """Counts a value towards the limit on all values."""
        size = len(value.encode())
        if size + sum(record.size for other, record in self._store._records.items() if other != name) > MAX_TOTAL:
            raise self._refuse(name, f"the values of the job's steps would have more than {MAX_TOTAL} bytes")
        self._store._records[name].size = size

    def _deadline(self, wait: Wait) -> float:
        if wait.name not in self._store._records:
            duration_ms = wait.timeout_ms if wait.for_ms is None else wait.for_ms
            deadline = math.inf if duration_ms is None else self._now + duration_ms / 1000
            self._record(wait.name, Record(None, "wait", deadline=deadline))
        return self._store._records[wait.name].deadline

    def _crash_before(self, name: str) -> None:
        if self._store.crash_in == name:
            self._store.crash_in = None
            raise Crash(f"before step `{name}` was stored")

    def _settle(self, name: str) -> None:
        self._store._history.append(name)
        if self._store.crash_after == name:
            self._store.crash_after = None
            raise Crash(f"after step `{name}` was stored")

    def _finish_wait(self, waits: list[Wait], wait: Wait, value: Any) -> Over:
        self._reserve(wait.name, to_json(value, "value"))
        self._crash_before(wait.name)
        self._store.values[wait.name] = copy.deepcopy(value)
        self._settle(wait.name)
        return self._reply(waits, wait)

    def _reply(self, waits: list[Wait], wait: Wait) -> Over:
        match self._store.values[wait.name]:
            case {"signal": value}:
                return Over(waits.index(wait), signal=json.dumps(value))
            case {"jobs": jobs}:
                return Over(waits.index(wait), jobs=[FinishedJob(**copy.deepcopy(job)) for job in jobs])
            case _:
                return Over(waits.index(wait))

    def _check_name(self, name: str) -> None:
        if not 0 < len(name.encode()) <= MAX_NAME:
            raise self._refuse(name, f"a name must be 1 to {MAX_NAME} bytes")

"""The steps, waits and follow-up jobs of one attempt in a test."""

import copy
import json
from collections.abc import Callable
from types import FrameType
from typing import Any, NoReturn

from . import steps
from .answers import Snooze
from .failures import StepFailure
from .fake_steps import FakeSteps
from .follow_up import FollowUp, Refused
from .scheduler import First, Wait
from .timer_names import is_timer_name
from .waits import FinishedJob

# The limits of the host.
MAX_NAME = 128
MAX_VALUE = 512 * 1024
MAX_STEPS = 1000

# The snooze of a wait that has no deadline, in seconds.
INDEFINITELY = 366 * 86_400

# How long a busy handler waits before it asks about its waits again.
POLL_MS = 250


class Crash(BaseException):
    """A crash simulated by FakeSteps. `except Exception` doesn't catch it."""


class Asleep(BaseException):
    """A sleep or a wait has ended the attempt. `FakeContext.run` raises `Snooze`, even if the handler catches this."""


class FakeHost:
    def __init__(self, store: FakeSteps, now: Callable[[], float]) -> None:
        """`now` returns seconds since the Unix epoch."""
        self.store = store
        self._now = now
        self.snooze: Snooze | None = None
        self.enqueued: dict[str, FollowUp] = {}
        self.committed: list[str] = []
        # The job ids of each step that has begun and not ended. Those of None were enqueued outside steps.
        self.uncommitted: dict[str | None, list[str]] = {None: []}
        # The failures of this attempt that the handler hasn't moved past.
        self._uncaught: list[StepFailure] = []

    def check_awake(self) -> None:
        if self.snooze is not None:
            raise Asleep(f"{self.snooze}; call the handler with FakeContext.run to get this as Snooze")

    def enqueue(self, step: str | None, job: FollowUp) -> str:
        self.check_awake()
        if step not in self.uncommitted:
            raise Refused(f"step `{step}` isn't open")
        id = self.store._new_job_id()
        self.uncommitted[step].append(id)
        self.enqueued[id] = job
        return id

    def start(self, name: str) -> steps.Started:
        self._check_name(name)
        store = self.store
        if name in store.values:
            return steps.Started(value=json.dumps(store.values[name]).encode())
        if self._is_caught(name):
            return steps.Started(failure=store._failures[name])
        interrupted = store._interrupted.get(name, 0)
        store._interrupted[name] = interrupted + 1
        self.uncommitted[name] = []
        self._catch_failures(name)
        return steps.Started(interrupted=interrupted)

    def end(self, name: str, outcome: bytes | StepFailure, is_ordered: bool) -> None:
        self.check_awake()
        if isinstance(outcome, bytes) and len(outcome) > MAX_VALUE:
            raise steps.too_large(name, MAX_VALUE)
        store = self.store
        if store.crash_in == name:
            store.crash_in = None
            raise Crash(f"before step `{name}` was stored")
        children = self.uncommitted.pop(name, [])
        if isinstance(outcome, bytes):
            store.values[name] = json.loads(outcome)
            store._interrupted.pop(name, None)
            self.committed += children
            store._readable.update(children)
        else:
            store._failures[name] = outcome
            self._uncaught.append(outcome)
        store._history = [other for other in store._history if other != name] + ([name] if is_ordered else [])
        if store.crash_after == name:
            store.crash_after = None
            raise Crash(f"after step `{name}` was stored")

    def retry(self, name: str) -> None:
        self.store._failures.pop(name, None)

    def forget(self, name: str) -> None:
        self.check_awake()
        self.store._forget(name)

    def history(self) -> list[str]:
        return [name for name in self.store._history if name in self.store.values or self._is_caught(name)]

    def first(self, waits: list[Wait], suspends: bool) -> First:
        """Of the waits that are over, a stored one comes first, then signals and jobs in order, and then deadlines."""
        store = self.store
        if not waits:
            raise steps.invalid("", "there is nothing to wait for")
        for wait in waits:
            self._check_name(wait.name)
            store._check(wait)
        if stored := [wait for wait in waits if wait.name in store.values]:
            turns = {name: turn for turn, name in enumerate(store._history)}
            return self._reply(waits, min(stored, key=lambda wait: turns.get(wait.name, -1)))

        if new := next((wait for wait in waits if wait.name not in store._deadlines), None):
            self._catch_failures(new.name)
        now = self._now()
        earliest = min(waits, key=lambda wait: store._deadline(wait, now))
        deadline = store._deadline(earliest, now)
        for wait in waits:
            if (value := store._event(wait)) is not None:
                return self._finish(waits, wait, value)
        if deadline <= now:
            return self._finish(waits, earliest, "timed_out" if earliest.for_ms is None else round(deadline * 1000))
        # The test's clock stands still, so a timer would never expire during the attempt.
        if suspends or any(is_timer_name(wait.name) for wait in waits):
            self._suspend(waits[0].name, min(deadline - now, INDEFINITELY))
        return First(poll_in_ms=POLL_MS)

    def is_library(self, frame: FrameType) -> bool:
        return "site-packages" in frame.f_code.co_filename and frame.f_globals.get("__package__") != __package__

    def _suspend(self, name: str, seconds: float) -> NoReturn:
        self._catch_failures(name)
        self.snooze = Snooze(seconds=seconds)
        raise Asleep(f"{self.snooze}; call the handler with FakeContext.run to get this as Snooze")

    def _finish(self, waits: list[Wait], wait: Wait, value: Any) -> First:
        self.end(wait.name, json.dumps(value).encode(), True)
        return self._reply(waits, wait)

    def _reply(self, waits: list[Wait], wait: Wait) -> First:
        match self.store.values[wait.name]:
            case {"signal": value}:
                return First(waits.index(wait), json.dumps(value))
            case {"jobs": jobs}:
                return First(waits.index(wait), [FinishedJob(**copy.deepcopy(job)) for job in jobs])
            case _:
                return First(waits.index(wait))

    def _is_caught(self, name: str) -> bool:
        return name in self.store._failures and self.store._failures[name].caught_by is not None

    def _catch_failures(self, caught_by: str) -> None:
        for failure in self._uncaught:
            failure.caught_by = caught_by
        self._uncaught.clear()

    def _check_name(self, name: str) -> None:
        self.check_awake()
        if not 0 < len(name.encode()) <= MAX_NAME:
            raise steps.invalid(name, f"a name must be 1 to {MAX_NAME} bytes")
        if len(self.store._names() | {name}) > MAX_STEPS:
            raise steps.too_many(name, MAX_STEPS)

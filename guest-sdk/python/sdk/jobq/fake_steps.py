"""State that persists between attempts in a test. Import it from `jobq.testing`."""

import json
import math
from typing import Any

from . import steps
from .encoding import to_json
from .failures import StepFailure
from .scheduler import Wait
from .waits import FinalStatus

# The limit of the host.
MAX_AWAITED = 10_000


class FakeSteps:
    """The steps of a job, and the signals and jobs that it can wait for. Pass the same one to each attempt.

    With `crash_in="charge"`, the attempt dies after the effects of that step, before its value is stored; with
    `crash_after="charge"`, after it was stored. Each happens once.
    """

    def __init__(self, *, crash_in: str | None = None, crash_after: str | None = None) -> None:
        # The values, parsed, by name.
        self.values: dict[str, Any] = {}
        self.crash_in = crash_in
        self.crash_after = crash_after
        self._interrupted: dict[str, int] = {}
        self._failures: dict[str, StepFailure] = {}
        # The names of the ordered outcomes, in order.
        self._history: list[str] = []
        # The deadline of each wait, in seconds since the Unix epoch.
        self._deadlines: dict[str, float] = {}
        self._signals: dict[str, Any] = {}
        self._timed_out: set[str] = set()
        # The ids of all enqueued jobs, and of those that the job may wait for.
        self._job_ids: list[str] = []
        self._readable: set[str] = set()
        self._outcomes: dict[str, dict[str, Any]] = {}

    def __repr__(self) -> str:
        return f"FakeSteps({self.values})"

    def send_signal(self, name: str, value: Any = None) -> None:
        """Sends a signal to the job. The first signal with a given name wins."""
        self._signals.setdefault(name, json.loads(to_json(value, "the value of a signal")))

    def time_out(self, name: str) -> None:
        """Times out the wait for this signal, as a later `now` does. A wait without a timeout isn't affected."""
        self._timed_out.add(name)

    def finish_job(
        self, id: str, result: Any = None, status: FinalStatus = "completed", error: str | None = None
    ) -> None:
        """Finishes a child job. The ids are `follow-up 1`, `follow-up 2` and so on, across attempts."""
        result = json.loads(to_json(result, "the result")) if status == "completed" else None
        self._outcomes[id] = {"id": id, "status": status, "result": result, "error": error}

    def add_parent(
        self, id: str, result: Any = None, status: FinalStatus = "completed", error: str | None = None
    ) -> None:
        """Gives the job a finished dependency whose result it may read."""
        self._readable.add(id)
        self.finish_job(id, result, status, error)

    def _new_job_id(self) -> str:
        self._job_ids.append(f"follow-up {len(self._job_ids) + 1}")
        return self._job_ids[-1]

    def _check(self, wait: Wait) -> None:
        """Raises if the host would refuse the wait."""
        if wait.name not in self.values:
            if refusal := self._refusal(wait.ids or []):
                raise steps.invalid(wait.name, refusal)
            return
        match self.values[wait.name]:
            case int() if wait.for_ms is not None:
                return
            case "timed_out" | {"signal": _} if wait.for_ms is None and wait.ids is None:
                return
            case {"jobs": list(jobs)} if [job["id"] for job in jobs] == wait.ids:
                return
        raise steps.invalid(wait.name, "an earlier attempt used this name for other jobs, or for another kind of step")

    def _deadline(self, wait: Wait, now: float) -> float:
        duration_ms = wait.timeout_ms if wait.for_ms is None else wait.for_ms
        return self._deadlines.setdefault(wait.name, math.inf if duration_ms is None else now + duration_ms / 1000)

    def _event(self, wait: Wait) -> Any:
        """The step value of a wait that the test has ended, or None."""
        if wait.ids is not None:
            return {"jobs": [self._outcomes[id] for id in wait.ids]} if self._outcomes.keys() >= set(wait.ids) else None
        if wait.for_ms is None and wait.name in self._signals:
            return {"signal": self._signals[wait.name]}
        return "timed_out" if wait.timeout_ms is not None and wait.name in self._timed_out else None

    def _refusal(self, ids: list[str]) -> str | None:
        if len(ids) > MAX_AWAITED:
            return f"a job can wait for at most {MAX_AWAITED} jobs at once, not {len(ids)}"
        for id in ids:
            if id in self._readable:
                continue
            if id in self._job_ids:
                return f"job {id} isn't committed yet; enqueue it inside a step, and wait after that step has finished"
            return f"job {id} is neither a child of this job nor a parent whose result it may read"
        return None

    def _names(self) -> set[str]:
        return {*self.values, *self._interrupted, *self._deadlines}

    def _forget(self, name: str) -> None:
        for by_name in (self.values, self._interrupted, self._failures, self._deadlines):
            by_name.pop(name, None)

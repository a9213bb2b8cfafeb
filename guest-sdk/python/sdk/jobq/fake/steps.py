"""State that persists between attempts in a test. Import it from `jobq.testing`."""

import json
import math
from dataclasses import dataclass
from typing import Any, Literal

from ..values.encoding import to_json
from ..workflow.failure import Failure
from ..workflow.wait import FinalStatus, Wait

# The limit of the host.
MAX_AWAITED = 10_000


@dataclass
class Record:
    """A step or a wait that an attempt has begun."""

    parent: str | None
    kind: Literal["step", "wait", "patch", "retired patch"] = "step"
    # The tries that have begun and weren't snoozed, and those of them that have failed.
    tries: int = 0
    failed_tries: int = 0
    # The size of its value in bytes.
    size: int = 0
    failure: Failure | None = None
    # When the wait ends, or the next try is due, in seconds since the Unix epoch.
    deadline: float = -math.inf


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
        self._records: dict[str, Record] = {}
        # The names of the outcomes, in order.
        self._history: list[str] = []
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
        self._signals.setdefault(name, json.loads(to_json(value, "value")))

    def time_out(self, name: str) -> None:
        """Times out the wait for this signal, as a later `now` does. A wait without a timeout isn't affected."""
        self._timed_out.add(name)

    def finish_job(
        self, id: str, result: Any = None, status: FinalStatus = "completed", error: str | None = None
    ) -> None:
        """Finishes a child job. The ids are `follow-up 1`, `follow-up 2` and so on, across attempts."""
        result = json.loads(to_json(result, "result")) if status == "completed" else None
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

    def _fits(self, wait: Wait) -> bool:
        """Whether earlier attempts have used the wait's name for nothing else."""
        if wait.name in self._records and (self._records[wait.name].kind == "step") != wait.backoff:
            return False
        match self.values.get(wait.name):
            case None:
                return True
            case int():
                return wait.for_ms is not None
            case "timed_out" | {"signal": _}:
                return wait.is_for_signal()
            case {"jobs": list(jobs)}:
                return [job["id"] for job in jobs] == wait.ids
        return False

    def _event(self, wait: Wait) -> Any:
        """The step value of a wait that the test has ended, or None."""
        if wait.ids is not None:
            return {"jobs": [self._outcomes[id] for id in wait.ids]} if self._outcomes.keys() >= set(wait.ids) else None
        if wait.is_for_signal() and wait.name in self._signals:
            return {"signal": self._signals[wait.name]}
        return "timed_out" if wait.timeout_ms is not None and wait.name in self._timed_out else None

    def _refusal_of_jobs(self, ids: list[str]) -> str | None:
        if len(ids) > MAX_AWAITED:
            return f"a job can wait for at most {MAX_AWAITED} jobs at once, not {len(ids)}"
        for id in ids:
            if id in self._readable:
                continue
            if id in self._job_ids:
                return f"job {id} isn't committed yet; enqueue it inside a step, and wait after that step has finished"
            return f"job {id} is neither a child of this job nor a parent whose result it may read"
        return None

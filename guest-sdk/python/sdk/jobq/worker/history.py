"""The outcomes that earlier attempts have stored, from which a worker replays a job without further requests."""

import json
from dataclasses import dataclass
from typing import Literal

from ..workflow.failure import Failure
from ..workflow.step import Outcome
from ..workflow.wait import FinishedJob, Over, Wait


@dataclass
class StoredOutcome:
    name: str
    kind: Literal["step", "sleep", "signal", "jobs"]
    value: str | None
    failure: Failure | None
    jobs: list[FinishedJob]
    """Each `result` is still JSON text."""

    def fits(self, wait: Wait) -> bool:
        if self.kind == "jobs":
            return wait.ids == [job.id for job in self.jobs]
        return self.kind == "sleep" and wait.for_ms is not None or self.kind == "signal" and wait.is_for_signal()


@dataclass
class HistoryResponse:
    names: list[str]
    outcomes: list[StoredOutcome]


class History:
    """Where this has no outcome that fits, the daemon decides. It also reports a replay that has left its history."""

    def __init__(self, response: HistoryResponse) -> None:
        self.names = response.names
        self._outcomes = response.outcomes
        self._positions = {outcome.name: position for position, outcome in enumerate(response.outcomes)}

    def replay_step(self, name: str) -> Outcome | None:
        if name not in self._positions:
            return None
        stored = self._outcomes[self._positions[name]]
        return Outcome(stored.failure or stored.value or "null") if stored.kind == "step" else None

    def replay_waits(self, waits: list[Wait]) -> Over | None:
        """Returns the wait that has ended first."""
        positions = self._positions
        ended = [(positions[wait.name], index) for index, wait in enumerate(waits) if wait.name in positions]
        if not ended:
            return None
        position, index = min(ended)
        stored = self._outcomes[position]
        return Over(index, stored.value, parse_results(stored.jobs)) if stored.fits(waits[index]) else None


def parse_results(jobs: list[FinishedJob]) -> list[FinishedJob]:
    return [FinishedJob(job.id, job.status, json.loads(job.result or "null"), job.error) for job in jobs]

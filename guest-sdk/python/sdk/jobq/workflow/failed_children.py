"""Notices a handler that uses the result of a dead or cancelled job without looking at its `status` or `error`.

An attribute that raises would break `asdict` and `return jobs`, so this only notes what is read. Looking at one such job
counts for its whole wait, because `any(…)` stops at the first.
"""

import weakref
from dataclasses import dataclass
from functools import partial

from .step import current_try
from .wait import FinishedJob, observers


@dataclass
class WatchedWait:
    marker: str
    """Stands for the wait in the job's history."""
    problem: str = ""
    """The error of a handler that doesn't check the jobs, once it has read a missing result."""
    is_checked: bool = False
    is_checked_by_step: bool = False

    def note_read(self, problem: str, attribute: str) -> None:
        if attribute == "result":
            self.problem = self.problem or problem
        elif attribute in ("status", "error") and not self.is_checked:
            self.is_checked = True
            self.is_checked_by_step = current_try.get() is not None


class FailedChildren:
    def __init__(self) -> None:
        self._waits: list[WatchedWait] = []
        self._count = 0

    def watch(self, name: str, jobs: list[FinishedJob]) -> None:
        """Takes the jobs of the wait `name`, before the handler gets them."""
        self._count += 1
        wait = WatchedWait(f"checked:{self._count}")
        if failed := [job for job in jobs if job.status != "completed"]:
            self._waits.append(wait)
        for job in failed:
            observers[id(job)] = partial(wait.note_read, _problem_of(job, name))
            weakref.finalize(job, observers.pop, id(job)).atexit = False

    def unchecked(self) -> list[WatchedWait]:
        """Returns the waits with a missing result that was used, and that this attempt hasn't checked."""
        return [wait for wait in self._waits if wait.problem and not wait.is_checked]

    def take_markers(self) -> list[str]:
        """Returns the markers of the waits that a step has checked, to store as retired patches for the replay."""
        markers = [wait.marker for wait in self._waits if wait.is_checked_by_step]
        self._waits = [wait for wait in self._waits if not wait.is_checked]
        return markers


def _problem_of(job: FinishedJob, wait: str) -> str:
    problem = (
        f"the handler used the result of job {job.id}, which is {job.status} and has none; "
        f"check its `status` first, or retry that job, and then this one with `--from {wait}`"
    )
    return f"{problem}. Its error: {job.error}" if job.error else problem

"""Notices a handler that uses the result of a dead or cancelled job without looking at its `status` or `error`.

An attribute that raises would break `asdict` and `return jobs`, so this only notes what is read.
"""

import weakref
from dataclasses import dataclass

from .step import current_try
from .wait import FinishedJob, observers


@dataclass
class Child:
    problem: str
    """The error of a handler that uses its result unchecked."""
    marker: str
    """Stands for its wait in the job's history."""
    is_used: bool = False
    is_checked: bool = False
    is_checked_by_step: bool = False

    def note_read(self, attribute: str) -> None:
        if attribute == "result":
            self.is_used = True
        elif attribute in ("status", "error") and not self.is_checked:
            self.is_checked = True
            self.is_checked_by_step = current_try.get() is not None


class FailedChildren:
    def __init__(self) -> None:
        self._children: list[Child] = []
        self._waits = 0

    def watch(self, jobs: list[FinishedJob]) -> None:
        """Takes the jobs of one wait, before the handler gets them."""
        self._waits += 1
        for job in jobs:
            if job.status != "completed":
                child = Child(_problem_of(job), f"checked:{self._waits}")
                self._children.append(child)
                observers[id(job)] = child.note_read
                weakref.finalize(job, observers.pop, id(job)).atexit = False

    def unchecked(self) -> list[Child]:
        """Returns the jobs whose result was used, but that this attempt hasn't checked."""
        return [child for child in self._children if child.is_used and not child.is_checked]

    def take_markers(self) -> list[str]:
        """Returns the markers to store as retired patches, because a replay skips the step that has checked the jobs."""
        markers = {child.marker for child in self._children if child.is_checked_by_step}
        self._children = [child for child in self._children if not child.is_checked]
        return sorted(markers)


def _problem_of(job: FinishedJob) -> str:
    problem = (
        f"the handler used the result of job {job.id}, which is {job.status} and has none; "
        "check its `status` first, or retry that job and then this one"
    )
    return f"{problem}. Its error: {job.error}" if job.error else problem

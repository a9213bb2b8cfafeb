"""The job object that is passed to a blocking handler."""

from collections.abc import Callable, Iterable
from typing import Any

from ..duration import Duration
from ..job_type import P
from ..threads import LoopThread
from ..workflow.wait import FinishedJob, FirstWait, Wait
from . import waits
from .attempt import Attempt
from .base_job import BaseRunningJob
from .daemon_host import DaemonHost
from .reporter import Reporter


class RunningJob(BaseRunningJob[P]):
    """The argument of a handler that is defined with `def`. The type parameter is the type of `payload`.

    Only the handler's own thread may use steps and waits. A step's work may start other threads.
    """

    def __init__(self, attempt: Attempt, payload: P, reporter: Reporter, io: LoopThread) -> None:
        super().__init__(attempt, payload, DaemonHost(attempt, reporter, io))

    def step(self, name: str, work: Callable[[], object], *, tries: int | None = None) -> Any:
        """Runs `work` and stores its value, unless an earlier attempt has already done so.

        Returns the value encoded as JSON and parsed again, so it is the same in every attempt: a `Decimal` or a
        `datetime` comes back as a string. Jobs that `work` enqueues are added together with the value.

        If `work` raises, the step is tried again after the job type's backoff, until it raises `Fatal` or has used its
        `tries`, by default the job's `max_attempts`. Only then does the step raise, and it always raises `StepFailed`.

        The job is dead if `work` isn't callable, if this attempt has already used `name`, or if the value can't be
        stored. Raises `DatabaseLocked`, which fails the attempt, if a transaction keeps holding SQLite's write lock.
        """
        return self._workflow.step(name, work, once=False, tries=tries)

    def step_once(self, name: str, work: Callable[[], object], *, tries: int = 1) -> Any:
        """Like `step`, for effects that must not be repeated: the job is dead if an earlier try was interrupted.

        Allow more `tries` only if `work` has had no effect when it raises. The step can't contain other steps.
        """
        return self._workflow.step(name, work, once=True, tries=tries)

    def patched(self, id: str) -> bool:
        """Whether this job takes the new branch of a change to its workflow.

        The result is false if an earlier attempt passed this point without making the call, and true otherwise. Within
        a job, every call with the same `id` has the same answer.
        """
        return self._workflow.patched(id)

    def sleep(self, name: str, duration: Duration) -> None:
        """Waits for `duration`, counted from the first attempt that gets here, without using a slot or an attempt.

        Until then, this ends the attempt and raises `Suspended`. The next attempt runs the handler from the top, so
        wrap earlier work in steps. A sleep is itself a step: it needs its own `name`, and can't be inside another step.
        """
        self.wait_for_first(waits.sleep(name, duration))

    def wait_for_signal(self, name: str, timeout: Duration | None = None) -> Any:
        """Waits like `sleep` until the signal `name` arrives, and returns its value.

        Raises `SignalTimeout` after `timeout`, which is unlimited by default. Later attempts get the same outcome.
        """
        return self.wait_for_first(waits.signal(name, timeout)).value

    def wait_for_jobs(self, name: str, ids: Iterable[str]) -> list[FinishedJob]:
        """Waits like `sleep` until the jobs have finished, and returns their outcomes in the order of `ids`.

        Dead and cancelled jobs are returned too. Each job must have been enqueued by a finished step of this job, or
        be a dependency whose type is listed in `read_results`. Any other id makes the job dead.
        """
        jobs: list[FinishedJob] = self.wait_for_first(waits.jobs(name, ids)).value
        return jobs

    def wait_for_first(self, *candidates: Wait) -> FirstWait:
        """Waits like `sleep` until the first of several waits is over. Create them with `jobq_client.waits`.

        Later attempts get the same one. The others keep running, and may be passed to a later call. Raises
        `SignalTimeout` if the first is a wait for a signal that has timed out.
        """
        return self._workflow.wait_for_first(list(candidates))

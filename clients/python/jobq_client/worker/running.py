"""The job object that is passed to a blocking handler."""

from collections.abc import Callable, Iterable
from typing import Any

from ..duration import Duration
from ..job_type import P
from ..outcomes import Suspended
from . import waits
from .base_job import BaseRunningJob
from .scheduler import Wait
from .waits import FinishedJob, FirstWait


class RunningJob(BaseRunningJob[P]):
    """The argument of a handler that is defined with `def`. The type parameter is the type of `payload`."""

    def step(self, name: str, work: Callable[[], object]) -> Any:
        """Runs `work` and stores its value, unless an earlier attempt has already done so.

        Returns the value encoded as JSON and parsed again, so it is the same in every attempt: a `Decimal` or a
        `datetime` comes back as a string. Jobs that `work` enqueues are added together with the value.

        If `work` raises and the handler goes on to another step or wait, later attempts get the same exception without
        running it. If the attempt ends with that exception, the next one runs `work` again.

        Raises `Fatal` if `work` isn't callable, if this attempt has already used `name`, or if the value can't be stored.
        Raises `DatabaseLocked`, which fails the attempt, if a transaction keeps holding SQLite's write lock.
        """
        self._declare_step(name, work)
        is_nested = self._is_in_step()
        with self._step_started(name):
            begun = self._begin_step(name).result()
            if begun.has_outcome():
                return self._replay(name, begun, is_nested)
            try:
                with self._step_work(name, begun) as jobs:
                    value = work()
            except Exception as error:
                self._fail_step(name, error, is_nested, is_ordered=False).result()
                raise
            return self._finish_step(name, value, jobs, is_ordered=False).result()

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
        be a dependency whose type is listed in `read_results`. Any other id raises `Fatal`.
        """
        jobs: list[FinishedJob] = self.wait_for_first(waits.jobs(name, ids)).value
        return jobs

    def wait_for_first(self, *candidates: Wait) -> FirstWait:
        """Waits like `sleep` until the first of several waits is over. Create them with `jobq_client.waits`.

        Later attempts get the same one. The others keep running, and may be passed to a later call. Raises
        `SignalTimeout` if the first is a wait for a signal that has timed out.
        """
        for wait in candidates:
            self._declare_wait(wait.name)
        response = self._start_wait(candidates).result()
        if response is None or response.index is None:
            raise Suspended(f"the attempt is over: {self.cancel_reason}")
        for wait in candidates:
            self._settle(wait.name)
            self._losers.add(wait.name)
        first = candidates[response.index]
        self._losers.remove(first.name)
        return FirstWait(first.name, waits.outcome(first, response))

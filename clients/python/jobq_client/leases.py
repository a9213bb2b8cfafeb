"""Keeps the jobs that run: renews their leases, and sends their log and progress."""

import logging
import threading
import time

from .client import Client
from .errors import ApiError, ConnectionFailed, LeaseLost, Unavailable
from .running import RunningJob

log = logging.getLogger("jobq")

# Seconds between two looks at the jobs.
TICK = 1.0


class Leases:
    """The leases of the jobs that run. `run` is for a thread of its own."""

    def __init__(self, client: Client) -> None:
        self._client = client
        self._jobs: dict[str, RunningJob] = {}
        self._renew_at = float("inf")
        self._changed = threading.Condition()
        self._is_closed = False

    def add(self, jobs: list[RunningJob]) -> None:
        with self._changed:
            for job in jobs:
                self._jobs[job.lease] = job
                self._renew_at = min(self._renew_at, time.monotonic() + job.lease_seconds / 3)
            self._changed.notify()

    def remove(self, job: RunningJob) -> None:
        with self._changed:
            self._jobs.pop(job.lease, None)

    def held(self) -> list[RunningJob]:
        with self._changed:
            return list(self._jobs.values())

    def close(self) -> None:
        with self._changed:
            self._is_closed = True
            self._changed.notify()

    def run(self) -> None:
        while self._wait():
            if time.monotonic() >= self._renew_at:
                self._renew()
            for job in self.held():
                if time.monotonic() >= job.deadline:
                    job.cancel("timed_out")
                try:
                    self.send_updates(job)
                except (ConnectionFailed, Unavailable):
                    break

    def _wait(self) -> bool:
        """Until it is time to look again. False when closed."""
        with self._changed:
            while not self._jobs and not self._is_closed:
                self._changed.wait()
            if not self._is_closed:
                self._changed.wait(max(0.0, min(TICK, self._renew_at - time.monotonic())))
            return not self._is_closed

    def _renew(self) -> None:
        with self._changed:
            jobs = {lease: job for lease, job in self._jobs.items() if not job.cancelled.is_set()}
            period = min((job.lease_seconds / 3 for job in jobs.values()), default=float("inf"))
            self._renew_at = time.monotonic() + period
        if not jobs:
            return
        try:
            response = self._client.request(
                "POST", "/v1/work/renew", {"leases": list(jobs)}, timeout=max(1.0, period), repeat=False
            )
        except (ConnectionFailed, ApiError) as error:
            log.warning("leases can't be renewed, trying again: %s", error)
            self._renew_at = time.monotonic() + min(TICK, period)
            return
        for ended in response["ended"]:
            jobs[ended["lease"]].cancel(ended["reason"])

    def send_updates(self, job: RunningJob) -> None:
        """Sends what the handler has logged since the last time. If the daemon can't be reached, it is kept."""
        with job.sending:
            while any(updates := job.take_updates()):
                lines, progress = updates
                try:
                    if lines:
                        self._send(job, "log", {"lines": lines})
                        lines = []
                    if progress:
                        self._send(job, "progress", {"percent": progress.percent, "message": progress.message})
                except (ConnectionFailed, Unavailable):
                    job.put_back(lines, progress)
                    raise
                except LeaseLost:
                    return  # The next renewal says why.
                except ApiError as error:
                    log.warning("log or progress of job %s was refused: %s", job.id, error)

    def _send(self, job: RunningJob, what: str, body: dict[str, object]) -> None:
        # The leases of all jobs are renewed by the same thread, so it mustn't wait for long.
        timeout = job.lease_seconds / 3
        self._client.request("POST", f"/v1/work/{what}", {"lease": job.lease, **body}, timeout=timeout, repeat=False)

"""Runs jobs with functions of the application."""

import inspect
import logging
import os
import queue
import signal
import socket
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import TypeVar

from .backoff import pauses
from .client import MAX_WAIT, Client
from .connection import Connection
from .duration import Duration, seconds
from .errors import ApiError, ConnectionFailed, LeaseLost, Unavailable
from .leases import Leases
from .report import Handler, Report, attempt, failed
from .running import RunningJob, current_job

H = TypeVar("H", bound=Handler)

log = logging.getLogger("jobq")

# The most jobs of a claim.
MAX_CLAIMED = 100

# Milliseconds until a job runs again that a worker gave back.
REQUEUE_DELAY = 100


class Worker:
    """Claims jobs and runs up to `concurrency` at once, each in a thread.

    SIGTERM or SIGINT stops it: jobs that run get `grace` to finish, then they are given back and run again later. A
    second signal ends the grace.
    """

    def __init__(self, client: Client, *, concurrency: int = 8, name: str | None = None, grace: Duration = 30) -> None:
        if not 1 <= concurrency <= 1000:
            raise ValueError(f"concurrency is {concurrency}: expected 1 to 1000")
        self.name = name or f"{socket.gethostname()}-{os.getpid()}"
        self._client = client
        self._concurrency = concurrency
        self._grace = seconds(grace)
        self._handlers: dict[str, Handler] = {}
        self._leases = Leases(client)
        self._free = threading.Semaphore(concurrency)
        self._claimed: queue.SimpleQueue[RunningJob | None] = queue.SimpleQueue()
        self._poll = Connection(client.url)
        self._stopping = threading.Event()
        # What `run` waits for: a request to stop, an error that ends the worker, or a thread that has ended. Unlike an
        # `Event`, this queue may be used in signal handlers.
        self._events: queue.SimpleQueue[str | Exception] = queue.SimpleQueue()

    def job(self, type: str) -> Callable[[H], H]:
        """Decorates the function that runs the jobs of a type. What it returns is the result, as JSON."""

        def register(handler: H) -> H:
            if inspect.iscoroutinefunction(handler):
                raise TypeError(f"the handler of `{type}` is a coroutine: call asyncio.run in a function")
            self._handlers[type] = handler
            return handler

        return register

    def run(self) -> None:
        """Works until it is stopped. A worker runs once."""
        if not self._handlers:
            raise ValueError("the worker has no handlers: decorate a function with `@worker.job(TYPE)`")
        with self._signals():
            for _ in range(self._concurrency):
                self._start(self._work)
            self._start(self._leases.run)
            claimer = self._start(self._claim)
            log.info("%s works on %s", self.name, ", ".join(self._handlers))
            reason = self._events.get()
            self._stop_claiming(claimer)
            self._finish()
        if isinstance(reason, Exception):
            raise reason

    def _start(self, target: Callable[[], None]) -> threading.Thread:
        def run() -> None:
            try:
                target()
            except Exception as error:
                self._events.put(error)

        # A handler that doesn't finish mustn't keep the process from ending.
        thread = threading.Thread(target=run, daemon=True)
        thread.start()
        return thread

    def stop(self) -> None:
        """Stops the worker as a signal does. Can be called from any thread."""
        self._events.put("stop")

    @contextmanager
    def _signals(self) -> Iterator[None]:
        """Only the main thread can handle signals."""
        if threading.current_thread() is not threading.main_thread():
            yield
            return
        before = {number: signal.signal(number, lambda *_: self.stop()) for number in (signal.SIGTERM, signal.SIGINT)}
        try:
            yield
        finally:
            for number, handler in before.items():
                signal.signal(number, handler)

    def _stop_claiming(self, claimer: threading.Thread) -> None:
        log.info("%s is stopping", self.name)
        self._stopping.set()
        self._free.release()
        for _ in range(20):
            # Again, because it may have connected since.
            self._poll.finish()
            claimer.join(timeout=0.1)
            if not claimer.is_alive():
                self._poll.close()
                return

    def _finish(self) -> None:
        """Lets the jobs that run finish, and gives back those that don't."""
        running = self._concurrency
        for _ in range(running):
            self._claimed.put(None)
        give_up = time.monotonic() + self._grace
        while running:
            try:
                event = self._events.get(timeout=max(0.0, give_up - time.monotonic()))
            except queue.Empty:
                break
            if event == "stop":
                break
            running -= event == "ended"
        self._requeue(self._leases.held())
        self._leases.close()

    def _requeue(self, jobs: list[RunningJob]) -> None:
        is_reachable = True
        for job in jobs:
            log.warning("job %s of type %s hasn't finished: it runs again later", job.id, job.type)
            try:
                if is_reachable:
                    self._client.request("POST", "/v1/work/snooze", {"lease": job.lease, "for_ms": REQUEUE_DELAY})
            except ConnectionFailed:
                is_reachable = False
            except ApiError as error:
                log.warning("job %s: %s", job.id, error)
            # Not before: what its handler returns now is no result.
            job.cancel("stopping")

    def _claim(self) -> None:
        """Claims as many jobs as there are free threads, as soon as there is one."""
        retries = pauses(max_delay=5)
        while True:
            slots = self._take_slots()
            jobs: list[RunningJob] = []
            try:
                if self._stopping.is_set():
                    return
                jobs = self._poll_for(slots)
                retries = pauses(max_delay=5)
            except (ConnectionFailed, Unavailable) as error:
                if not self._stopping.is_set():
                    log.warning("no jobs can be claimed, trying again: %s", error)
                    self._stopping.wait(next(retries))
            self._leases.add(jobs)
            for job in jobs:
                self._claimed.put(job)
            if slots > len(jobs):
                self._free.release(slots - len(jobs))

    def _take_slots(self) -> int:
        """All that are free, at least one."""
        self._free.acquire()
        slots = 1
        while slots < MAX_CLAIMED and self._free.acquire(blocking=False):
            slots += 1
        return slots

    def _poll_for(self, slots: int) -> list[RunningJob]:
        if not self._poll.is_usable():
            self._poll.close()
            self._poll = Connection(self._client.url)
        body = {"types": list(self._handlers), "max": slots, "worker": self.name}
        target = f"/v1/work/claim?wait={round(MAX_WAIT)}s"
        response = self._client.send(self._poll, "POST", target, body, None, MAX_WAIT + self._client.timeout)
        return [RunningJob(job, self._client) for job in response["jobs"]]

    def _work(self) -> None:
        while (job := self._claimed.get()) is not None:
            token = current_job.set(job)
            try:
                report = attempt(self._handlers[job.type], job)
                if job.cancelled.is_set():
                    log.info("job %s of type %s has ended: %s", job.id, job.type, job.cancel_reason)
                else:
                    job.deadline = float("inf")
                    self._report(job, report)
            finally:
                current_job.reset(token)
                self._leases.remove(job)
                self._free.release()
        self._events.put("ended")

    def _report(self, job: RunningJob, report: Report) -> None:
        """Repeats the report until the daemon has responded. The lease is renewed meanwhile."""
        for pause in pauses(max_delay=2):
            if job.cancel_reason == "stopping":
                return
            try:
                self._leases.send_updates(job)
                self._client.request(
                    "POST", f"/v1/work/{report.action}", {"lease": job.lease, **report.body}, repeat=False
                )
                return
            except (ConnectionFailed, Unavailable) as error:
                log.warning("the end of job %s can't be reported, trying again: %s", job.id, error)
                time.sleep(pause)
            except LeaseLost as error:
                log.warning("job %s: %s", job.id, error)
                return
            except Exception as error:
                log.error("the end of job %s was refused: %s", job.id, error)
                if report.action != "complete":
                    return
                # The result is too long or can't be JSON. Another attempt would return the same.
                report = failed(f"the result was refused: {error}", retry=False)

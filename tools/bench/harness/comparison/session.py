"""One row's processes: its store or daemon, its worker and its producer."""

import json
import os
import signal
import sqlite3
import subprocess
import time
from contextlib import ExitStack, closing
from pathlib import Path

from harness import install
from harness.comparison.rows import Row, Workload
from harness.processes import Failure, background, cpu_seconds
from harness.services import daemon, redis, slow_api
from harness.services.daemon import NO_ACCESS, Access
from harness.services.postgres import Postgres

PAYLOAD_BYTES = 100
# The size of each PostgreSQL connection pool.
CONNECTIONS = 26


class Session:
    """Starts the processes, which stop when `stack` is closed."""

    def __init__(
        self,
        stack: ExitStack,
        directory: Path,
        row: Row,
        workload: Workload,
        postgres: Postgres | None,
        access: Access = NO_ACCESS,
    ):
        self._stack, self._directory, self._row, self._total = stack, directory, row, 0
        self._api = stack.enter_context(slow_api.serve()) if workload.waits else None
        origin = self._api and self._api.origin
        self._settings = vars(row) | _payload(row, origin) | {"batch": workload.batch, "connections": CONNECTIONS}
        sdk = install.REPO / "guest-sdk"
        self._env = os.environ | {"JOBQ_SDK": sdk, "PYTHONPATH": f"{install.CACHE}/peers:{sdk}/python/sdk"}
        self._env |= access.secrets
        if row.job:
            self._settings["job"] = str(install.CACHE / "jobs" / row.job)
            self._env["PYTHONPATH"] += f":{install.NATIVE_PACKAGES}"
        if postgres:
            self._env |= postgres.environment

        self.daemon = self._table = self._worker = self._redis = None
        if row.store == "Redis":
            self._redis = stack.enter_context(redis.serve(directory))
            self._env |= self._redis.environment
        if row.handler:
            self._start_daemon(postgres, access._replace(http=[origin]) if origin else access)
        if row.handler in (None, "external") and not workload.enqueues_only:
            self.start_worker()
        self._producer = self._start_driver("producer")
        self.versions = _reply(self._producer)

    def start_worker(self) -> None:
        self._worker = self._start_driver("worker")
        _reply(self._worker)

    def enqueue(self, jobs: int) -> float:
        """Returns the seconds from the first enqueue until the last has been acknowledged."""
        self._total += jobs
        started = time.perf_counter()
        print(self._total, file=self._producer.stdin, flush=True)
        _reply(self._producer)
        return time.perf_counter() - started

    def run(self, jobs: int) -> float:
        """Returns the seconds from the first enqueue until the queue has recorded the last completion."""
        started = time.perf_counter()
        self.enqueue(jobs)
        if self._worker:
            print(self._total, file=self._worker.stdin, flush=True)
            _reply(self._worker)
        if self._table:
            self._table.wait()
        return time.perf_counter() - started

    def cpu_seconds(self) -> float:
        """Returns the CPU time of the daemon, the worker and Redis. The producer's doesn't count."""
        processes = (self.daemon and self.daemon.process, self._worker, self._redis)
        return sum(cpu_seconds(process.pid) for process in processes if process)

    def verify(self) -> None:
        """Checks that each job of all runs did its work exactly once. This ends the session."""
        if self._api and self._api.responses != self._total:
            raise Failure(f"{self._total} jobs made {self._api.responses} HTTP requests")
        if self._table:
            self._table.verify(self._total)
            # The templates return twice the job's number.
            if self._row.handler in install.TEMPLATES and self._table.distinct_results() != self._total:
                raise Failure("some jobs have no result of their own")
        if self._worker:
            self._worker.stdin.close()
            if not _reply(self._worker):
                raise Failure("a job ran twice or not at all")

    def _start_daemon(self, postgres: Postgres | None, access: Access) -> None:
        database = postgres.url if postgres else str(self._directory / "jobq.db")
        row = self._row
        server = daemon.serve(self._directory, row.handler, database, row.concurrency, access, row.reuse)
        self.daemon = self._stack.enter_context(server)
        self._env["JOBQ_URL"] = self.daemon.url
        connection = postgres.connect() if postgres else sqlite3.connect(database)
        self._table = daemon.JobTable(self._stack.enter_context(closing(connection)))

    def _start_driver(self, role: str) -> subprocess.Popen:
        command = [*install.driver(self._row.driver), json.dumps(self._settings | {"role": role})]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        driver = background(*command, stop=signal.SIGKILL, cwd=self._directory, env=self._env, **pipes)
        return self._stack.enter_context(driver)


def _payload(row: Row, origin: str | None) -> dict:
    """Returns the fields that all payloads share, and the name of the field that holds a job's number."""
    if row.handler == "webhook":
        return {"payload": {"url": origin}, "number_field": "body"}
    fields = {"notify": origin} if origin else {}
    unpadded = json.dumps(fields | {"n": 1000, "padding": ""}, separators=(",", ":"))
    return {"payload": fields | {"padding": "x" * (PAYLOAD_BYTES - len(unpadded))}, "number_field": "n"}


def _reply(driver: subprocess.Popen):
    if not (line := driver.stdout.readline()):
        raise Failure(f"the driver exited with {driver.wait()}")
    return json.loads(line)

"""A daemon in a directory of its own, and a program with a worker."""

import hashlib
import logging
import os
import subprocess
import sys
import tempfile
import threading
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any

from jobq import Client, Job, JobFailed, Worker

from .support.daemon import Daemon as BaseDaemon
from .support.ports import free_port
from .support.waiting import wait

# How long anything may take on a slow machine. Nothing that works comes near it.
WAIT_TIMEOUT = 600.0

# Manages the tenants of a daemon that has tokens.
OPERATOR_TOKEN = "the-token-of-the-operator"

SETTINGS = """
[queue]
database = "{database}"
durability = "normal"
max_payload = "3MiB"

[worker]
lease = "{lease}"

[defaults]
backoff = {{ base = "10ms", max = "10ms", jitter = 0.0 }}

[jobs.work]
handler = "external"

[jobs.other]
handler = "external"

[jobs.django-default]
handler = "external"
max_attempts = 2
"""

# What a daemon with a token needs for deployments and tenants.
DEPLOYMENT_SETTINGS = """
[jobs."acme.*"]
timeout = "10m"

[server.tokens.acme]
sha256 = "{sha256}"
roles = ["deploy", "enqueue", "read"]
types = ["acme.*"]

[plans.free]
timeout = "10m"

[server.tokens.operator]
sha256 = "{operator_sha256}"
roles = ["operate"]
"""


class Daemon(BaseDaemon):
    """Listens at the same address after each start. With a `token`, it accepts deployments of `acme.*`."""

    def __init__(self, database: str = "jobq.db", lease: str = "3s", token: str | None = None) -> None:
        self._dir = tempfile.TemporaryDirectory(prefix="jobq-client-")
        super().__init__(os.environ["JOBQ"], Path(self._dir.name), {"JOBQ_SECRET_KEY": "5e" * 32}, free_port())
        (self.directory / "plugins").mkdir()
        settings = SETTINGS.format(database=database, lease=lease)
        if token:
            sha256 = hashlib.sha256(token.encode()).hexdigest()
            operator_sha256 = hashlib.sha256(OPERATOR_TOKEN.encode()).hexdigest()
            settings += DEPLOYMENT_SETTINGS.format(sha256=sha256, operator_sha256=operator_sha256)
        (self.directory / "jobq.toml").write_text(settings)
        self.client = Client(self.url, token=token, timeout=WAIT_TIMEOUT)
        self.start()

    def declare(self, *types: str) -> None:
        """Adds external job types, and restarts the daemon."""
        with open(self.directory / "jobq.toml", "a") as settings:
            settings.writelines(f'[jobs.{type}]\nhandler = "external"\n' for type in types)
        self.kill()
        self.start()

    def close(self) -> None:
        self.stop()
        self._dir.cleanup()


class DaemonTest(unittest.TestCase):
    """Tests that share a daemon."""

    daemon: Daemon
    client: Client

    @classmethod
    def setUpClass(cls) -> None:
        cls.daemon = Daemon()
        cls.addClassCleanup(cls.daemon.close)
        cls.client = cls.daemon.client
        # The tests provoke the warnings.
        logging.getLogger("jobq").setLevel(logging.CRITICAL)

    def start(self, handler: Callable[..., Any], **options: Any) -> Worker:
        """Runs a worker for the type `work` until the end of the test."""
        worker = Worker(self.client, **{"grace": 0, **options})
        worker.job("work")(handler)
        return self.run_worker(worker)

    def run_worker(self, worker: Worker) -> Worker:
        thread = threading.Thread(target=worker.run)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(worker.stop)
        return worker

    def ended(self, id: str) -> Job:
        try:
            return self.client.wait(id, timeout=WAIT_TIMEOUT)
        except JobFailed as failed:
            return failed.job

    def result_of(self, id: str) -> Any:
        return self.client.wait(id, timeout=WAIT_TIMEOUT).result

    def outcomes(self, id: str) -> list[str]:
        return [attempt["outcome"] for attempt in self.client.get(id).raw["attempts_log"]]

    def logged(self, id: str) -> list[tuple[str, str]]:
        """Returns the level and the message of each line in a job's log."""
        lines = self.client.request("GET", f"/v1/jobs/{id}/logs")["lines"]
        return [(line["level"], line["message"]) for line in lines]

    def tagged(self, tag: str) -> list[str]:
        """Returns the ids of the jobs with a tag, given as `name=value`."""
        return [job["id"] for job in self.client.request("GET", "/v1/jobs", params={"tag": tag})["jobs"]]


class Program:
    """`tests/program.py` in a process of its own."""

    def __init__(self, daemon: Daemon, grace: str, cancel_grace: str = "10s", concurrency: int = 1) -> None:
        self.process = subprocess.Popen(
            [sys.executable, "-m", "tests.program", str(concurrency), grace, cancel_grace],
            env={**os.environ, "JOBQ_URL": daemon.url},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )

    def wait_for_line(self, part: str) -> None:
        assert self.process.stdout
        for line in self.process.stdout:
            if part in line:
                return
        raise AssertionError(f"the program has ended without printing `{part}`")

    def go_on(self) -> None:
        assert self.process.stdin
        self.process.stdin.write("\n")
        self.process.stdin.flush()

    def close(self) -> None:
        self.process.kill()
        self.process.communicate()


def wait_until(what: str, holds: Callable[[], bool]) -> None:
    wait(what, holds, WAIT_TIMEOUT)

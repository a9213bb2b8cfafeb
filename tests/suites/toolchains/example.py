"""Runs a copy of an application in examples/, with a PostgreSQL server that asks for a password."""

import contextlib
import json
import os
import shutil
import signal
import sys
import tempfile
from pathlib import Path

from support.daemon import Daemon
from support.ports import free_port
from support.postgres import Postgres, program
from support.process import Process
from support.waiting import TIMEOUT
from tools import environment, execute

PASSWORD = "password-of-the-example"


class Example(contextlib.ExitStack):
    """A `with` block sets up the copy, and stops all servers at its end. `name` is the role and the database."""

    def __init__(self, source: Path, name: str):
        super().__init__()
        self.source = source
        self.name = name
        self.jobq = shutil.which(os.environ.get("JOBQ", "jobq")) or sys.exit("set JOBQ to the path of a jobq binary")
        self.jobq = os.path.abspath(self.jobq)

    def __enter__(self):
        signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
        scratch = self.enter_context(tempfile.TemporaryDirectory(prefix="jobq-example-"))
        self.dir = Path(scratch, self.name)
        ignored = [line.strip("/") for line in (self.source / ".gitignore").read_text().split()]
        shutil.copytree(self.source, self.dir, ignore=lambda dir, _: ignored if Path(dir) == self.source else [])

        self.daemon_port = free_port()
        self.env = environment() | {"PGPASSWORD": PASSWORD, "JOBQ_URL": f"http://127.0.0.1:{self.daemon_port}"}
        self._start_postgres()
        return self

    def _start_postgres(self) -> None:
        cluster = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="jobq-example-")))
        (cluster / "password").write_text(PASSWORD)
        initdb = ["--no-sync", "--no-locale", "--auth=scram-sha-256", "--pwfile=password"]
        server = self.enter_context(Postgres(cluster, self.name, initdb, fsync="off"))
        self.run(program("psql"), server.url, "--command", f"CREATE DATABASE {self.name}")
        self.env["DATABASE_URL"] = f"postgres://{self.name}:{PASSWORD}@localhost:{server.port}/{self.name}"
        self.move_port(5432, server.port)

    def move_port(self, usual: int, actual: int) -> None:
        settings = self.dir / "jobq.toml"
        settings.write_text(settings.read_text().replace(f"localhost:{usual}", f"localhost:{actual}"))

    def run(self, *command) -> str:
        return execute(*command, cwd=self.dir, env=self.env).stdout.strip()

    def start(self, name: str, *command) -> Process:
        return self.enter_context(Process(command, self.dir, self.dir / f"{name}.log", self.env))

    def start_daemon(self) -> None:
        self.enter_context(Daemon(self.jobq, self.dir, self.env, self.daemon_port)).wait_until_healthy()

    def sql(self, query: str) -> str:
        return self.run(program("psql"), self.env["DATABASE_URL"], "--no-align", "--tuples-only", "--command", query)

    def jobs(self, type: str) -> list[dict]:
        """Returns the jobs of a type, oldest first."""
        lines = self.run(self.jobq, "list", "--type", type, "-o", "ndjson").splitlines()
        return [self.show(json.loads(line)["id"]) for line in reversed(lines)]

    def show(self, id: str) -> dict:
        return json.loads(self.run(self.jobq, "show", id, "-o", "json"))

    def finished(self, id: str) -> dict:
        """Waits until a job has finished, whatever its outcome, and returns it."""
        execute(self.jobq, "wait", id, "--timeout", f"{TIMEOUT}s", cwd=self.dir, env=self.env, check=False)
        return self.show(id)

    def result(self, id: str):
        """Waits until a job has completed in its first attempt, and returns its result."""
        job = self.finished(id)
        expect([attempt["outcome"] for attempt in job["attempts_log"]], ["completed"], job["error"])
        return json.loads(job["result"] or "null")


def expect(actual, expected, context=None) -> None:
    if actual != expected:
        raise AssertionError(f"expected {expected!r}, got {actual!r}" + (f": {context}" if context else ""))

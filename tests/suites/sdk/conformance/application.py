"""The handlers of one language in a directory of their own, with a daemon and a worker."""

import os
import shutil
import subprocess
import sys
import unittest
from pathlib import Path
from tempfile import TemporaryDirectory

from jobq import Client
from support.daemon import Daemon
from support.ports import free_port
from support.waiting import TIMEOUT

HERE = Path(__file__).resolve().parent
SDK = HERE.parents[3] / "guest-sdk"

EXTENSIONS = {"js": "ts", "python": "py"}
WORKERS = {"js": ["node", SDK / "js/sdk/src/command/main.js"], "python": [sys.executable, "-B", "-m", "jobq"]}

SETTINGS = """
[defaults]
timeout = "10m"
max_attempts = 2
backoff = {{ base = "1ms", max = "1ms" }}

[grants.all]
env = {{ GREETING = "hello" }}
http = ["{origin}"]
enqueue = ["answers"]
"""


class Application:
    """Its processes end with the test."""

    def __init__(self, test: unittest.TestCase, language: str, origin: str = "https://example.com") -> None:
        self.dir = Path(test.enterContext(TemporaryDirectory()))
        self.env = os.environ | {"GREETING": "hello", "PYTHONPATH": str(SDK / "python/sdk")}
        self._test = test
        self._language = language
        self._origin = origin
        for directory in ("jobs", "plugins", "node_modules"):
            (self.dir / directory).mkdir()
        (self.dir / "package.json").write_text('{"type": "module"}')
        (self.dir / "node_modules/jobq-sdk").symlink_to(SDK / "js/sdk")
        self._files = sorted(HERE.glob(f"jobs/*.{EXTENSIONS[language]}"))
        for file in self._files:
            shutil.copy(file, self.dir / "jobs")

    def start(self, place: str) -> Client:
        """Starts a daemon that runs the handlers in the `sandbox` or in a `worker`."""
        for file in self._files:
            shutil.copy(file, self.dir / "plugins")
        self._configure(place)
        daemon = Daemon(os.environ["JOBQ"], self.dir, self.env, free_port())
        self._test.addCleanup(daemon.kill)
        daemon.start()
        self.env = daemon.environment | {"JOBQ_URL": daemon.url}
        if place == "worker":
            self._start_worker()
        return Client(daemon.url, timeout=TIMEOUT)

    def move_to(self, place: str) -> None:
        """Changes one line of each job type, while the daemon runs, and starts or stops the worker."""
        if place == "sandbox":
            # A long poll that began before the change could still claim a job. Closing stdin stops the worker.
            self._worker.communicate(timeout=TIMEOUT)
        self._configure(place)
        subprocess.run([os.environ["JOBQ"], "reload"], cwd=self.dir, env=self.env, check=True, capture_output=True)
        if place == "worker":
            self._start_worker()

    def _configure(self, place: str) -> None:
        handler = 'handler = "external"\n' if place == "worker" else ""
        tables = "".join(f'[jobs.{file.stem}]\ngrants = ["all"]\n{handler}' for file in self._files)
        (self.dir / "jobq.toml").write_text(SETTINGS.format(origin=self._origin) + tables)

    def _start_worker(self) -> None:
        command = [*WORKERS[self._language], "worker", "--dev"]
        self._worker = subprocess.Popen(command, cwd=self.dir, env=self.env, stdin=subprocess.PIPE)
        self._test.enterContext(self._worker)
        self._test.addCleanup(self._worker.kill)

"""A daemon and the workers, in a project of their own."""

import json
import os
import pathlib
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request

from check import MAX_ATTEMPTS
from effects import MAX_FAILURES

HANDLERS = pathlib.Path(__file__).resolve().parent / "handlers"

# A handler exits with this status when the effect server tells it to crash.
CRASH_STATUS = 70

# The limit on failed attempts ends a job that has left its history.
SETTINGS = f"""
[worker]
concurrency = 8
lease = "3s"

[defaults]
backoff = {{ base = "20ms", max = "20ms" }}
max_attempts = {MAX_ATTEMPTS}
retry = {{ failed = {{ max_attempts = {MAX_FAILURES} }} }}

[jobs.child]

[jobs.node-worker]
handler = "external"

[jobs.python-worker]
handler = "external"
"""

SANDBOXED = """
[jobs.{type}]
http = ["{effects}"]
enqueue = ["child"]
reuse = {reuse}
"""

# Each target gets a copy of its language's handler, because the name of the file is the job type.
FILES = {
    "javascript": ("workflow.js", "plugins/javascript.js"),
    "python": ("workflow.py", "plugins/python.py"),
    "node-worker": ("workflow.js", "external/node-worker.mjs"),
    "python-worker": ("workflow.py", "external/python-worker.py"),
}

WORKERS = {
    "node-worker": ["node", "node_modules/jobq-sdk/src/command/main.js"],
    "python-worker": [sys.executable, "-B", "-m", "jobq"],
}

TARGETS = list(FILES)


class Process:
    def __init__(self, name: str, command: list, home: pathlib.Path, environment: dict[str, str]):
        self.name = name
        self.command = command
        self.home = home
        self.environment = os.environ | environment
        # From `time.monotonic`.
        self.started_at: list[float] = []
        self.start()

    def start(self) -> None:
        self.started_at.append(time.monotonic())
        with open(self.home / f"{self.name}.log", "a") as log:
            self.process = subprocess.Popen(self.command, cwd=self.home, env=self.environment, stdout=log, stderr=log)

    def keep_running(self) -> None:
        status = self.process.poll()
        assert status in (None, CRASH_STATUS), f"{self.name} exited by itself; see {self.home / self.name}.log"
        if status == CRASH_STATUS:
            self.start()

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()


class Cluster:
    def __init__(self, options, effects: str):
        self.sdk = options.sdk.resolve()
        self.home = pathlib.Path(tempfile.mkdtemp(prefix="jobq-replay-"))
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.address = f"127.0.0.1:{free.getsockname()[1]}"
        self.write_project(options.targets, effects, options.reuse)
        self.daemon = self.start_daemon(options.jobq.resolve(), options.database)
        workers = [self.start_worker(name) for name in options.targets if name in WORKERS]
        self.processes = [self.daemon, *workers]

    def write_project(self, targets: list[str], effects: str, reuse: bool) -> None:
        for name in ("plugins", "external", "node_modules"):
            (self.home / name).mkdir()
        (self.home / "node_modules/jobq-sdk").symlink_to(self.sdk / "js/sdk")
        shutil.copy(HANDLERS / "child.js", self.home / "plugins")
        settings = SETTINGS
        for target in targets:
            source, copy = FILES[target]
            shutil.copy(HANDLERS / source, self.home / copy)
            if target not in WORKERS:
                settings += SANDBOXED.format(type=target, effects=effects, reuse=json.dumps(reuse))
        (self.home / "jobq.toml").write_text(settings)

    def start_daemon(self, jobq: pathlib.Path, database: str) -> Process:
        environment = {"JOBQ_SERVER__LISTEN": self.address, "JOBQ_QUEUE__DATABASE": database}
        # This compiles the handlers, so that a restart is quick.
        check = [jobq, "check"]
        subprocess.run(check, cwd=self.home, env=os.environ | environment, check=True, stdout=subprocess.DEVNULL)
        return Process("daemon", [jobq, "run"], self.home, environment)

    def start_worker(self, name: str) -> Process:
        environment = {"JOBQ_URL": f"http://{self.address}", "PYTHONPATH": str(self.sdk / "python/sdk")}
        return Process(name, [*WORKERS[name], "worker", "--dir", "external"], self.home, environment)

    def request(self, path: str, body: dict | None = None, key: str | None = None) -> dict:
        """Repeats the request until the daemon is there to answer it."""
        headers = {"content-type": "application/json"}
        if key is not None:
            headers["idempotency-key"] = key
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"http://{self.address}/v1{path}", data, headers)
        while True:
            try:
                with urllib.request.urlopen(request) as response:
                    return json.load(response)
            except urllib.error.HTTPError:
                raise
            except OSError:
                self.daemon.keep_running()
                time.sleep(0.02)

"""A daemon and the workers, in a project of their own."""

import json
import pathlib
import shutil
import sys
import tempfile
import time
import urllib.error
import urllib.request

from check import MAX_ATTEMPTS
from effects import MAX_FAILURES
from support.daemon import Daemon
from support.ports import free_port
from support.process import Process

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


class Worker(Process):
    def __init__(self, name: str, home: pathlib.Path, environment: dict[str, str]):
        super().__init__([*WORKERS[name], "worker", "--dir", "external"], home, home / f"{name}.log", environment)
        # From `time.monotonic`.
        self.started_at: list[float] = []

    def launch(self) -> None:
        self.started_at.append(time.monotonic())
        super().launch()

    def keep_running(self) -> None:
        status = self.process.poll()
        assert status in (None, CRASH_STATUS), f"a worker exited by itself; see {self.log}"
        if status == CRASH_STATUS:
            self.launch()


class Cluster:
    def __init__(self, options, effects: str):
        self.sdk = options.sdk.resolve()
        self.home = pathlib.Path(tempfile.mkdtemp(prefix="jobq-replay-"))
        self.write_project(options.targets, effects, options.reuse)
        self.daemon = Daemon(options.jobq, self.home, {"JOBQ_QUEUE__DATABASE": options.database}, free_port())
        # This compiles the handlers, so that a restart is quick.
        checked = self.daemon.run("check")
        assert checked.returncode == 0, checked.stdout + checked.stderr

        environment = {"JOBQ_URL": self.daemon.url, "PYTHONPATH": str(self.sdk / "python/sdk")}
        self.workers = {name: Worker(name, self.home, environment) for name in options.targets if name in WORKERS}
        self.processes = [self.daemon, *self.workers.values()]
        for process in self.processes:
            process.launch()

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

    def keep_running(self) -> None:
        self.daemon.check()
        for worker in self.workers.values():
            worker.keep_running()

    def request(self, path: str, body: dict | None = None, key: str | None = None) -> dict:
        """Repeats the request until the daemon is there to answer it."""
        headers = {"content-type": "application/json"}
        if key is not None:
            headers["idempotency-key"] = key
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"{self.daemon.url}/v1{path}", data, headers)
        while True:
            try:
                with urllib.request.urlopen(request) as response:
                    return json.load(response)
            except urllib.error.HTTPError:
                raise
            except OSError:
                self.daemon.check()
                time.sleep(0.02)

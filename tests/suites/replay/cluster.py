"""Two daemons that serve different versions of the handlers, and the workers, in projects of their own."""

import json
import pathlib
import re
import shutil
import sys
import tempfile
import time
import urllib.error
import urllib.request

from check import MAX_ATTEMPTS
from effects import MAX_FAILURES
from generate import MAX_TRANSFER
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
max_transfer = "{max_transfer}B"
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
        self.daemons = [self.add_daemon(version, options, effects) for version in ("old", "new")]
        self.daemon = self.daemons[0]
        self.write_workers(options.targets)

        environment = {"JOBQ_URL": self.daemon.url, "PYTHONPATH": str(self.sdk / "python/sdk")}
        self.workers = {name: Worker(name, self.home, environment) for name in options.targets if name in WORKERS}
        self.processes = [*self.daemons, *self.workers.values()]
        for process in self.processes:
            process.launch()

    def add_daemon(self, version: str, options, effects: str) -> Daemon:
        project = self.home / version
        (project / "plugins").mkdir(parents=True)
        shutil.copy(HANDLERS / "child.js", project / "plugins")
        settings = SETTINGS
        for target in options.targets:
            if target not in WORKERS:
                source, copy = FILES[target]
                code = re.sub("VERSION = (null|None)", f"VERSION = '{version}'", (HANDLERS / source).read_text())
                (project / copy).write_text(code)
                reuse = json.dumps(options.reuse)
                settings += SANDBOXED.format(type=target, effects=effects, reuse=reuse, max_transfer=MAX_TRANSFER)
        (project / "jobq.toml").write_text(settings)

        database = options.database if "://" in options.database else str(self.home / options.database)
        environment = {"JOBQ_QUEUE__DATABASE": database, "JOBQ_PLUGINS__CACHE_DIR": str(self.home / "cache")}
        daemon = Daemon(options.jobq, project, environment, free_port())
        # This compiles the handlers, so that a restart is quick.
        checked = daemon.run("check")
        assert checked.returncode == 0, checked.stdout + checked.stderr
        return daemon

    def write_workers(self, targets: list[str]) -> None:
        for name in ("external", "node_modules"):
            (self.home / name).mkdir()
        (self.home / "jobq.toml").write_text(SETTINGS)
        (self.home / "node_modules/jobq-sdk").symlink_to(self.sdk / "js/sdk")
        for target in targets:
            if target in WORKERS:
                source, copy = FILES[target]
                shutil.copy(HANDLERS / source, self.home / copy)

    def keep_running(self) -> None:
        for daemon in self.daemons:
            daemon.check()
        for worker in self.workers.values():
            worker.keep_running()

    def request(self, path: str, body: dict | None = None, key: str | None = None, method: str | None = None) -> dict:
        """Repeats the request until the daemon is there to answer it."""
        headers = {"content-type": "application/json"}
        if key is not None:
            headers["idempotency-key"] = key
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"{self.daemon.url}/v1{path}", data, headers, method=method)
        while True:
            try:
                with urllib.request.urlopen(request) as response:
                    return json.load(response)
            except urllib.error.HTTPError:
                raise
            except OSError:
                self.daemon.check()
                time.sleep(0.02)

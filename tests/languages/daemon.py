"""A jobq daemon in a directory of its own, and the commands that talk to it."""

import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import time

SETTINGS = """
[worker]
shutdown_grace = "1s"

[defaults]
timeout = "60s"
memory = "64MiB"
backoff = { base = "5s", max = "1h", jitter = 0.0 }
"""

# How long anything may take before the suite gives up on it. Compiling Python takes minutes where much else is going on.
WAIT_TIMEOUT = 900


class Daemon:
    def __init__(self, jobq: str, dir: pathlib.Path):
        self.jobq = jobq
        self.dir = dir
        (dir / "plugins").mkdir(parents=True)
        (dir / "jobq.toml").write_text(SETTINGS)
        self.start()

    def start(self) -> None:
        self.log = self.dir / "daemon.log"
        # Otherwise the daemon finds the code that `jobq plugin run` compiled, and a first load compiles nothing.
        env = os.environ | {"XDG_CACHE_HOME": str(self.dir.resolve() / "user-cache")}
        with open(self.log, "w") as log:
            self.process = subprocess.Popen([self.jobq, "run"], cwd=self.dir, env=env, stdout=log, stderr=log)
        self.wait_for_line("jobq is ready")

    def stop(self) -> None:
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGTERM)
            self.process.wait(WAIT_TIMEOUT)

    def is_alive(self) -> bool:
        return self.process.poll() is None

    def wait_for_line(self, text: str) -> None:
        def condition():
            if not self.is_alive():
                raise RuntimeError(f"the daemon ended with status {self.process.returncode}:\n{self.log.read_text()}")
            return text in self.log.read_text()

        wait(f"`{text}` in the daemon's log", condition)

    def drop(self, wasm: pathlib.Path) -> float:
        """Puts a file into plugins/ in one move, and returns the seconds until it serves."""
        before = self.readable_log().count(f"plugin `{wasm.name}` serves")
        started = time.monotonic()
        partial = self.dir / "partial"
        shutil.copy(wasm, partial)
        partial.rename(self.dir / "plugins" / wasm.name)
        self.wait_until_served(wasm.name, before + 1)
        return time.monotonic() - started

    def readable_log(self) -> str:
        return re.sub(r"\x1b\[[0-9;]*m", "", self.log.read_text())

    def wait_until_served(self, file: str, versions: int = 1) -> None:
        """Waits until the daemon has served so many versions of a file since its start."""

        def condition():
            log = self.readable_log()
            refused = re.search(rf"plugin `{re.escape(file)}` does not.*", log)
            if refused or not self.is_alive():
                raise RuntimeError(f"`{file}` is not served:\n{log}")
            return log.count(f"plugin `{file}` serves") >= versions

        wait(f"`{file}` to serve", condition)

    def configure(self, text: str) -> None:
        """Adds to jobq.toml, and waits until the daemon has read it."""
        with open(self.dir / "jobq.toml", "a") as settings:
            settings.write(text)
        self.process.send_signal(signal.SIGHUP)
        self.wait_for_line("settings reloaded")

    def command(self, *args: str, status=(0,), stdin: str = "") -> str:
        done = subprocess.run([self.jobq, *args], cwd=self.dir, input=stdin, capture_output=True, text=True)
        if done.returncode not in status:
            raise RuntimeError(f"jobq {' '.join(args)}: exit status {done.returncode}\n{done.stderr}")
        return done.stdout

    def enqueue(self, job_type: str, payload: dict, *flags: str) -> str:
        return self.command("enqueue", job_type, json.dumps(payload), *flags).strip()

    def show(self, id: str) -> dict:
        return json.loads(self.command("show", id, "-o", "json"))

    def logs(self, id: str) -> list:
        return [json.loads(line) for line in self.command("logs", id, "-o", "ndjson").splitlines()]

    def first_attempt(self, id: str) -> tuple:
        """The job and its first attempt, as soon as that has ended."""

        def condition():
            job = self.show(id)
            return (job, job["attempts_log"][0]) if job["attempts_log"] else None

        return wait(f"the first attempt of job {id}", condition)

    def ended(self, id: str) -> dict:
        """The job, as soon as it is completed, dead or cancelled."""

        def condition():
            job = self.show(id)
            return job if job["completed_at"] else None

        return wait(f"the end of job {id}", condition)


def wait(what: str, condition):
    """Looks until there is something to see."""
    give_up = time.monotonic() + WAIT_TIMEOUT
    while not (seen := condition()):
        if time.monotonic() > give_up:
            raise RuntimeError(f"waited {WAIT_TIMEOUT} s for {what}")
        time.sleep(0.02)
    return seen

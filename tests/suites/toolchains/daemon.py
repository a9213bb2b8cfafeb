"""A jobq daemon in its own directory, and the commands that talk to it."""

import json
import re
import shutil
import signal
import subprocess
import time
from datetime import datetime
from pathlib import Path

from tools import TIMEOUT, execute


class Daemon:
    def __init__(self, jobq: str, dir: Path, settings: str, env: dict):
        self.jobq = jobq
        self.dir = dir
        self.env = env
        (dir / "plugins").mkdir()
        (dir / "jobq.toml").write_text(settings)

    def __enter__(self):
        with open(self.dir / "daemon.log", "w") as log:
            self.process = subprocess.Popen([self.jobq, "run"], cwd=self.dir, env=self.env, stdout=log, stderr=log)
        try:
            self.wait_for_log("jobq is running")
        except BaseException:
            self.process.kill()
            raise
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.wait(TIMEOUT)

    def wait_for_log(self, text: str, times: int = 1) -> None:
        def is_logged():
            log = re.sub(r"\x1b\[[0-9;]*m", "", (self.dir / "daemon.log").read_text())
            assert self.process.poll() is None and not re.search("plugin `.*` does not", log), log
            return log.count(text) >= times

        wait(f"{text!r} in the daemon's log", is_logged)

    def deploy(self, wasm: Path) -> None:
        """Moves a copy of the file into plugins/, and waits until it serves."""
        Path(shutil.copy(wasm, self.dir / "partial")).rename(self.dir / "plugins" / wasm.name)
        self.wait_for_log(f"plugin `{wasm.name}` serves")

    def configure(self, text: str) -> None:
        """Appends to jobq.toml, and waits until the daemon has reloaded it."""
        with open(self.dir / "jobq.toml", "a") as settings:
            settings.write(text)
        reloads = (self.dir / "daemon.log").read_text().count("settings reloaded")
        self.process.send_signal(signal.SIGHUP)
        self.wait_for_log("settings reloaded", times=reloads + 1)

    def command(self, *args: str, stdin: str = "") -> str:
        return execute(self.jobq, *args, cwd=self.dir, stdin=stdin).stdout

    def rows(self, *args: str) -> list[dict]:
        return [json.loads(line) for line in self.command(*args, "-o", "ndjson").splitlines()]

    def show(self, id: str) -> dict:
        return json.loads(self.command("show", id, "-o", "json"))

    def logs(self, job: dict) -> list[dict]:
        return self.rows("logs", job["id"])

    def attempt(self, job_type: str, payload: dict, *flags: str) -> dict:
        """Enqueues a job, and returns it once its first attempt has ended."""
        id = self.command("enqueue", job_type, json.dumps(payload), *flags).strip()
        return self.wait_for_field(id, "attempts_log")

    def finished(self, id: str) -> dict:
        """Returns the job once it is completed, dead or cancelled."""
        return self.wait_for_field(id, "completed_at")

    def wait_for_field(self, id: str, field: str) -> dict:
        def job_with_field():
            job = self.show(id)
            return job if job[field] else None

        return wait(f"`{field}` of job {id}", job_with_field)


def wait(what: str, condition):
    """Polls until `condition` returns a true value, and returns that value."""
    deadline = time.monotonic() + TIMEOUT
    while not (value := condition()):
        assert time.monotonic() < deadline, f"waited {TIMEOUT} s for {what}"
        time.sleep(0.02)
    return value


def output(job: dict) -> str:
    """Returns the result of a job that must have completed."""
    assert job["status"] == "completed", job
    return (job["result"] or "").strip()


def delay(job: dict) -> float:
    """Returns the seconds from the start of the first attempt until the next one is due."""
    started = datetime.fromisoformat(job["attempts_log"][0]["started_at"])
    return (datetime.fromisoformat(job["scheduled_at"]) - started).total_seconds()

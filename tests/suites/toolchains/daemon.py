"""A jobq daemon in its own directory, and the commands that talk to it."""

import json
import re
import shutil
import subprocess
from datetime import datetime
from pathlib import Path

from support import daemon
from support.waiting import wait
from tools import execute


class Daemon(daemon.Daemon):
    def __init__(self, jobq: str, directory: Path, settings: str, environment: dict):
        super().__init__(jobq, directory, environment)
        (directory / "plugins").mkdir()
        (directory / "jobq.toml").write_text(settings)
        # Several queues run at once, and can't share the default address.
        if "listen" not in settings:
            self.environment["JOBQ_SERVER__LISTEN"] = "off"

    def wait_for_log(self, text: str, times: int = 1) -> None:
        self.wait_until(f"logging {text!r}", lambda: self.output().count(text) >= times)

    def output(self) -> str:
        """Returns the log without colours. Fails if a plugin hasn't loaded."""
        log = re.sub(r"\x1b\[[0-9;]*m", "", super().output())
        assert not re.search("plugin `.*` does not", log), log
        return log

    def deploy(self, wasm: Path) -> None:
        """Moves a copy of the file into plugins/, and waits until it serves."""
        Path(shutil.copy(wasm, self.directory / "partial")).rename(self.directory / "plugins" / wasm.name)
        self.wait_for_log(f"plugin `{wasm.name}` serves")

    def configure(self, text: str) -> None:
        """Appends to jobq.toml, and waits until the daemon has reloaded it."""
        with open(self.directory / "jobq.toml", "a") as settings:
            settings.write(text)
        reloads = self.output().count("settings reloaded")
        self.reload()
        self.wait_for_log("settings reloaded", times=reloads + 1)

    def command(self, *args: str, stdin: str = "") -> str:
        return execute(self.jobq, *args, cwd=self.directory, stdin=stdin).stdout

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


def output(job: dict) -> str:
    """Returns the result of a job that must have completed."""
    assert job["status"] == "completed", job
    return (job["result"] or "").strip()


def result(done: subprocess.CompletedProcess):
    """Returns the JSON result of a `jobq plugin run` that must have completed."""
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout.strip() or "null")


def delay(job: dict) -> float:
    """Returns the seconds from the start of the first attempt until the next one is due."""
    started = datetime.fromisoformat(job["attempts_log"][0]["started_at"])
    return (datetime.fromisoformat(job["scheduled_at"]) - started).total_seconds()

"""A case is one module and the jobs that it must run, in its own daemon."""

import dataclasses
import pathlib
import shutil
import string
import subprocess
from collections.abc import Callable

from cases import expect
from daemon import Daemon

SETTINGS = """
[plugins]
cache_dir = "{compiled}"

[defaults]
backoff = {{ base = "10m", max = "1h", jitter = 0.0 }}
"""


@dataclasses.dataclass(frozen=True)
class Job:
    name: str
    payload: dict
    # From checks.py. It is called with the daemon and the job, after the first attempt.
    check: Callable
    # Added to the case's settings.
    settings: str = ""


@dataclasses.dataclass(frozen=True)
class Case:
    name: str
    # Downloads or builds the module, given a scratch directory.
    wasm: Callable[[pathlib.Path], pathlib.Path]
    # The body of `[jobs.NAME]`, without `plugin`. `$package` is the directory of the module.
    settings: str
    jobs: list[Job]
    # The initial contents of the `work` directory. The settings may grant it.
    files: dict[str, bytes] = dataclasses.field(default_factory=dict)

    def run(self, jobq: str, dir: pathlib.Path, compiled: pathlib.Path, step) -> None:
        wasm = step("install", lambda: self.wasm(dir))
        if not wasm:
            return
        home = dir / "daemon"
        self.prepare(home, wasm, compiled)
        daemon = PreparedDaemon(jobq, home)
        try:
            if step("load", lambda: daemon.load(wasm.name)):
                for number, job in enumerate(self.jobs):
                    step(job.name, lambda: job.check(daemon, daemon.attempt(f"job{number}", job.payload)))
        finally:
            daemon.stop()

    def prepare(self, home: pathlib.Path, wasm: pathlib.Path, compiled: pathlib.Path) -> None:
        """Populates the daemon's directory. Each job gets its own job type."""
        (home / "plugins").mkdir(parents=True)
        shutil.copy(wasm, home / "plugins")
        (home / "work").mkdir()
        for name, content in self.files.items():
            (home / "work" / name).write_bytes(content)
        shared = string.Template(self.settings).substitute(package=wasm.parent)
        types = [f'\n[jobs.job{number}]\nplugin = "{wasm.name}"\n{shared}\n{job.settings}\n' for number, job in enumerate(self.jobs)]
        (home / "jobq.toml").write_text(SETTINGS.format(compiled=compiled) + "".join(types))


@dataclasses.dataclass(frozen=True)
class Refusal:
    """A module that can't run."""

    name: str
    wasm: Callable[[pathlib.Path], pathlib.Path]
    # What the error must contain: the cause, and some of the missing imports.
    mentions: list[str]

    def run(self, jobq: str, dir: pathlib.Path, _compiled: pathlib.Path, step) -> None:
        if wasm := step("install", lambda: self.wasm(dir)):
            step("the error names the cause", lambda: self.inspect(jobq, wasm, dir))

    def inspect(self, jobq: str, wasm: pathlib.Path, dir: pathlib.Path) -> None:
        # Use a neutral name, so that the path in the error can't satisfy the check.
        shutil.copy(wasm, dir / "module.wasm")
        done = subprocess.run([jobq, "plugin", "inspect", "module.wasm"], cwd=dir, capture_output=True, text=True)
        said = done.stdout + done.stderr
        expect(done.returncode != 0, f"it was accepted:\n{said}")
        missing = [text for text in self.mentions if text not in said]
        expect(not missing, f"the error doesn't mention {missing}:\n{said}")
        expect("Emscripten" in self.mentions or "Emscripten" not in said, f"the error blames Emscripten:\n{said}")


class PreparedDaemon(Daemon):
    """A daemon for a directory that already has its settings and plugin."""

    def __init__(self, jobq: str, dir: pathlib.Path):
        self.jobq, self.dir = jobq, dir

    def load(self, plugin: str) -> bool:
        self.start()
        self.wait_until_served(plugin)
        return True

    def attempt(self, job_type: str, payload: dict) -> dict:
        return self.first_attempt(self.enqueue(job_type, payload))[0]

"""An application whose files a test writes itself."""

import contextlib
import json
import shutil
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from project import Ecosystem
from support.waiting import wait
from tools import environment, execute


class Application:
    def __init__(self, jobq: str, ecosystem: Ecosystem, dir: Path):
        self.jobq = jobq
        self.ecosystem = ecosystem
        self.dir = dir
        self.write({ecosystem.manifest: ecosystem.empty_manifest, "jobq.toml": '[server]\nlisten = "off"\n'})

    def write(self, files: dict[str, str]) -> None:
        for path, text in files.items():
            file = self.dir / path
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(text)

    def execute(self, *command: str, check=True) -> subprocess.CompletedProcess:
        return execute(*command, cwd=self.dir, check=check)

    def build(self) -> subprocess.CompletedProcess:
        return self.execute(self.jobq, "plugin", "build")

    def rebuilt(self) -> list[str]:
        """Builds, and returns the job types whose bundles have changed."""
        bundles = json.loads(self.execute(self.jobq, "plugin", "build", "-o", "json").stdout)
        return [Path(bundle["file"]).stem for bundle in bundles if bundle["changed"]]

    def build_concurrently(self) -> None:
        with ThreadPoolExecutor() as pool:
            for build in [pool.submit(self.build) for _ in range(3)]:
                build.result()

    def build_error(self) -> str:
        built = self.execute(self.jobq, "plugin", "build", check=False)
        assert built.returncode == 5, built
        return built.stderr

    def attempt(self, name: str) -> dict:
        bundle = f"plugins/{name}.{self.ecosystem.bundle_extension}"
        return json.loads(self.execute(self.jobq, "plugin", "run", bundle, "-o", "json", check=False).stdout)

    def result(self, name: str):
        attempt = self.attempt(name)
        assert attempt["outcome"] == "completed", attempt
        return json.loads(attempt["result"])

    def plugins(self) -> list[str]:
        return sorted(file.name for file in self.dir.glob("plugins/[!.]*"))

    def clone(self, dir: Path) -> list[str]:
        """Copies the files that Git would track, and returns their paths."""
        self.execute("git", "init")
        tracked = self.execute("git", "ls-files", "--others", "--exclude-standard").stdout.split()
        for path in tracked:
            (dir / path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(self.dir / path, dir / path)
        return tracked

    @contextlib.contextmanager
    def dev(self) -> Iterator[subprocess.Popen]:
        """Runs `jobq dev`, with its output in dev.log."""
        with open(self.dir / "dev.log", "w") as log:
            with subprocess.Popen([self.jobq, "dev"], cwd=self.dir, env=environment(), stdout=log, stderr=log) as process:
                try:
                    yield process
                finally:
                    process.terminate()


# A worker needs the HTTP API, on any port.
EXTERNAL = """
[server]
listen = "127.0.0.1:0"

[jobs.native]
handler = "external"
secrets = { KEY = { env = "LOCAL_KEY" } }
"""


def wait_for_log(app: Application, dev: subprocess.Popen, text: str) -> None:
    def is_logged():
        log = (app.dir / "dev.log").read_text()
        assert dev.poll() is None, log
        return text in log

    wait(f"{text!r} in the log", is_logged)


def enqueue(app: Application, job_type: str):
    return json.loads(app.execute(app.jobq, "enqueue", job_type, "{}", "--wait").stdout.splitlines()[-1])


def wait_for_result(app: Application, dev: subprocess.Popen, job_type: str, expected) -> None:
    wait_for_log(app, dev, f"plugin `{job_type}.{app.ecosystem.bundle_extension}` serves")
    wait(f"`{job_type}` to return {expected}", lambda: enqueue(app, job_type) == expected)

"""A jobq daemon."""

import signal
import subprocess
from collections.abc import Mapping
from pathlib import Path

from .process import Process
from .waiting import TIMEOUT


class Daemon(Process):
    """`jobq run` in `directory`, which has its settings and its plugins. A `port` overrides `server.listen`."""

    def __init__(
        self,
        jobq: str | Path,
        directory: Path,
        environment: Mapping[str, str] | None = None,
        port: int | None = None,
        log: Path | None = None,
    ) -> None:
        self.jobq = Path(jobq).resolve()
        self._port = port
        super().__init__([self.jobq, "run"], directory, log or directory / "daemon.log", environment)
        if port:
            self.environment["JOBQ_SERVER__LISTEN"] = f"127.0.0.1:{port}"

    @property
    def port(self) -> int:
        assert self._port, "the daemon was created without a port"
        return self._port

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.port}"

    def is_ready(self) -> bool:
        return "jobq is running" in self.output()

    def wait_until_healthy(self) -> None:
        """Waits until `jobq health` succeeds, which needs the daemon to have loaded its plugins."""
        self.wait_until("being healthy", lambda: self.run("health").returncode == 0, interval=0.05)

    def reload(self) -> None:
        """Asks the daemon to reload its settings, without waiting for that."""
        self.process.send_signal(signal.SIGHUP)

    def run(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        """Runs a command of jobq with the daemon's settings. It may fail."""
        command = [str(self.jobq), *arguments]
        return subprocess.run(
            command, cwd=self.directory, env=self.environment, capture_output=True, text=True, timeout=TIMEOUT
        )

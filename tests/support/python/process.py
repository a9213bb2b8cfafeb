"""A program in the background, which a test can stop, kill, freeze and start again."""

import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Self

from .waiting import TIMEOUT, wait

# The number of characters of a log that a failure shows.
LOG_TAIL = 4000


class Ended(Exception):
    """A process has ended although it should be running."""


class Process:
    """Runs in `directory`, and appends its output to `log`. `environment` is added to this program's.

    A `with` block starts it and stops it, and prints the end of its log if the block fails.
    """

    STOP_SIGNAL = signal.SIGTERM

    def __init__(
        self,
        arguments: Sequence[str | Path],
        directory: Path,
        log: Path,
        environment: Mapping[str, str] | None = None,
        user: str | None = None,
    ) -> None:
        self.arguments = arguments
        self.directory = directory
        self.log = log
        self.environment = {**os.environ, **(environment or {})}
        self._user = user
        self._process: subprocess.Popen[bytes] | None = None
        self._log_offset = 0

    @property
    def process(self) -> subprocess.Popen[bytes]:
        """The latest process."""
        assert self._process, f"{self.arguments[0]} hasn't been started"
        return self._process

    def launch(self) -> None:
        """Starts a new process, without waiting for it."""
        with open(self.log, "ab") as log:
            self._log_offset = log.tell()
            self._process = subprocess.Popen(
                self.arguments,
                cwd=self.directory,
                env=self.environment,
                user=self._user,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )

    def start(self) -> None:
        """Starts a new process, and waits until it is ready."""
        self.launch()
        try:
            self.wait_until("being ready", self.is_ready)
        except BaseException:
            self.kill()
            raise

    def is_ready(self) -> bool:
        """A server overrides this."""
        return True

    def wait_until(self, what: str, condition: Callable[[], bool], interval: float = 0.01) -> None:
        """Like `wait`, but raises `Ended` as soon as the process ends."""

        def holds() -> bool:
            self.check()
            return condition()

        wait(f"{self.log}: {what}", holds, interval=interval)

    def output(self) -> str:
        """Returns what the latest process has logged."""
        with open(self.log, "rb") as log:
            log.seek(self._log_offset)
            return log.read().decode(errors="replace")

    def check(self) -> None:
        """Raises `Ended` unless the process is running."""
        status = self.process.poll()
        if status is not None:
            raise Ended(f"{self.arguments[0]} exited with {status}; {self.log} ends with:\n{self.output()[-LOG_TAIL:]}")

    def stop(self) -> int | None:
        """Asks the process to end, if there is one, and returns its exit status."""
        if not self._process:
            return None
        self._process.send_signal(self.STOP_SIGNAL)
        try:
            return self._process.wait(TIMEOUT)
        finally:
            self.kill()

    def kill(self) -> None:
        """Kills the process, if there is one."""
        if self._process:
            self._process.kill()
            self._process.wait()

    def freeze(self, seconds: float) -> None:
        self.process.send_signal(signal.SIGSTOP)
        time.sleep(seconds)
        self.process.send_signal(signal.SIGCONT)

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        if isinstance(error, Exception):
            print(self.output()[-LOG_TAIL:], file=sys.stderr)
        self.stop()

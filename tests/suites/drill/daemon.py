"""A daemon in a process of its own, which a drill can kill or freeze."""

import os
import pathlib
import signal
import socket
import subprocess
import time

from waiting import wait


class Daemon:
    def __init__(self, jobq: str, home: pathlib.Path, database: str, number: int, settings: str = "jobq.toml"):
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.port = free.getsockname()[1]
        self.jobq, self.home, self.log = jobq, home, home / f"daemon-{number}.log"
        # With a cache of its own, a daemon on PostgreSQL is as good as on another host.
        self.environment = os.environ | {
            "JOBQ_CONFIG": settings,
            "JOBQ_QUEUE__DATABASE": database,
            "JOBQ_SERVER__LISTEN": f"127.0.0.1:{self.port}",
            "JOBQ_PLUGINS__CACHE_DIR": f"cache-{number}",
        }
        self.start()

    def start(self) -> None:
        while not self.try_start():
            pass

    def try_start(self) -> bool:
        """Returns `False` if the drill cancelled one of the statements that open the queue, which ends a daemon."""
        with open(self.log, "a") as log, open(self.log) as news:
            news.seek(log.tell())
            self.process = subprocess.Popen([self.jobq, "run"], cwd=self.home, env=self.environment, stdout=log, stderr=log)
            wait("a daemon to load the plugin", lambda: self.process.poll() is not None or "`steps.wasm` serves" in news.read())
        if self.process.poll() is not None and self.log.read_text().rstrip().endswith("canceling statement due to user request"):
            return False
        self.check()
        return True

    def check(self) -> None:
        assert self.process.poll() is None, f"a daemon exited by itself; see {self.log}"

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def reload(self) -> None:
        self.process.send_signal(signal.SIGHUP)

    def freeze(self, seconds: float) -> None:
        self.process.send_signal(signal.SIGSTOP)
        time.sleep(seconds)
        self.process.send_signal(signal.SIGCONT)

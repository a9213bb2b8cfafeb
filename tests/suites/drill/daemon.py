"""A daemon that serves `steps.wasm` on a port of its own."""

import pathlib

from support import daemon
from support.ports import free_port
from support.process import Ended


class Daemon(daemon.Daemon):
    def __init__(self, jobq: str, home: pathlib.Path, database: str, number: int, settings: str = "jobq.toml"):
        # With a cache of its own, a daemon on PostgreSQL is as good as on another host.
        environment = {"JOBQ_CONFIG": settings, "JOBQ_QUEUE__DATABASE": database, "JOBQ_PLUGINS__CACHE_DIR": f"cache-{number}"}
        super().__init__(jobq, home, environment, free_port(), home / f"daemon-{number}.log")
        self.start()

    def start(self) -> None:
        """Tries again if the drill cancelled one of the statements that open the queue, which ends a daemon."""
        while True:
            try:
                return super().start()
            except Ended:
                if not self.output().rstrip().endswith("canceling statement due to user request"):
                    raise

    def is_ready(self) -> bool:
        return "`steps.wasm` serves" in self.output()

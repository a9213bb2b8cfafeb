"""A temporary PostgreSQL server on a Unix socket. Its default settings are fully durable."""

import contextlib
import dataclasses
import tempfile
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import quote

import psycopg

from harness.plan import Plan
from harness.processes import run
from support import postgres


@dataclasses.dataclass(frozen=True)
class Postgres:
    pid: int
    sockets: str
    port: int
    name: str = "postgres"

    @property
    def url(self) -> str:
        return f"postgres://bench@{quote(self.sockets, safe='')}/{self.name}"

    @property
    def environment(self) -> dict[str, str]:
        return {"PGHOST": self.sockets, "PGUSER": "bench", "PGDATABASE": self.name}

    def connect(self) -> psycopg.Connection:
        return psycopg.connect(self.url, port=self.port, autocommit=True, options="-c search_path=public,jobq")

    @contextlib.contextmanager
    def database(self) -> Iterator["Postgres"]:
        """Yields an empty database. Dropping it afterwards keeps its vacuum and checkpoint out of the next run."""
        with self.connect() as admin:
            admin.execute("CREATE DATABASE run")
            try:
                yield dataclasses.replace(self, name="run")
            finally:
                admin.execute("DROP DATABASE run WITH (FORCE)")


@contextlib.contextmanager
def serve(plan: Plan, **settings) -> Iterator[Postgres]:
    # The path of a Unix socket must be short.
    with plan.scratch() as directory, tempfile.TemporaryDirectory(dir="/tmp") as sockets:
        postgres.hand_over(Path(sockets))
        settings = {"listen_addresses": "", "port": 5432, "unix_socket_directories": sockets} | settings
        with postgres.Postgres(directory, "bench", ["--auth-host=scram-sha-256"], **settings) as server:
            yield Postgres(server.process.pid, sockets, server.port)


def version() -> str:
    return "PostgreSQL " + run(postgres.program("postgres"), "--version").split()[2]

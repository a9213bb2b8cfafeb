"""A temporary PostgreSQL server on a Unix socket. Its default settings are fully durable."""

import contextlib
import dataclasses
import os
import shutil
import signal
import tempfile
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import quote

import psycopg

from harness.plan import Plan
from harness.processes import Failure, background, run, wait_until_ready

AUTHENTICATION = ["--auth-local=trust", "--auth-host=scram-sha-256"]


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
    # PostgreSQL refuses to run as root, and the path of a Unix socket must be short.
    user = {"user": "postgres", "group": "postgres"} if os.geteuid() == 0 else {}
    with plan.scratch() as data, tempfile.TemporaryDirectory(dir="/tmp") as sockets:
        if user:
            shutil.chown(data, **user)
            shutil.chown(sockets, **user)
        run(_program("initdb"), data, "--username=bench", *AUTHENTICATION, "--encoding=UTF8", cwd=data, **user)
        settings = {"listen_addresses": "", "port": 5432, "unix_socket_directories": sockets} | settings
        options = [f"--{name}={value}" for name, value in settings.items()]
        with background(_program("postgres"), "-D", data, *options, stop=signal.SIGINT, cwd=data, **user) as server:
            wait_until_ready(server, _program("pg_isready"), "--host", sockets, f"--port={settings['port']}")
            yield Postgres(server.pid, sockets, settings["port"])


def version() -> str:
    return "PostgreSQL " + run(_program("postgres"), "--version").split()[2]


def _program(name: str) -> Path:
    installed = list(Path("/usr/lib/postgresql").glob(f"*/bin/{name}"))
    if not installed:
        raise Failure(f"{name} is not in /usr/lib/postgresql; install the package `postgresql`")
    return max(installed, key=lambda path: float(path.parts[-3]))

"""A jobq daemon that serves the job type `bench`, and a view of its table."""

import contextlib
import json
import os
import shutil
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from harness import install
from harness.processes import Failure
from support.daemon import Daemon
from support.ports import free_port


class Access(NamedTuple):
    """What a handler is granted."""

    http: list[str]
    tcp: list[str]
    secrets: dict[str, str]


NO_ACCESS = Access([], [], {})


@contextlib.contextmanager
def serve(
    directory: Path, handler: str, database="jobq.db", concurrency=None, access=NO_ACCESS, reuse=False
) -> Iterator[Daemon]:
    """Runs a daemon with default settings. `handler` is "external" or a name that `install.handler` accepts."""
    settings = {
        "queue.database": database,
        "plugins.cache_dir": str(install.CACHE / "compiled"),
        "worker.concurrency": concurrency,
        "jobs.bench.concurrency": concurrency,
        "jobs.bench.reuse": reuse,
        "jobs.bench.http": access.http,
        "jobs.bench.tcp": access.tcp,
    }
    settings |= {f"jobs.bench.secrets.{name}.env": name for name in access.secrets}
    (directory / "plugins").mkdir(parents=True)
    if handler == "external":
        settings["jobs.bench.handler"] = "external"
    else:
        plugin = install.handler(handler)
        shutil.copy(plugin, directory / f"plugins/bench{plugin.suffix}")
    lines = [f"{key} = {json.dumps(value)}\n" for key, value in settings.items() if value]
    (directory / "jobq.toml").write_text("".join(lines))

    with running(directory, free_port(), access.secrets) as daemon:
        yield daemon


@contextlib.contextmanager
def running(directory: Path, port: int, environment: dict[str, str] | None = None) -> Iterator[Daemon]:
    """Runs the daemon of `directory` until the block ends. Its log stays off the disk that is measured."""
    with tempfile.NamedTemporaryFile() as log:
        with Daemon(install.JOBQ, directory, environment, port, Path(log.name)) as daemon:
            daemon.wait_until_healthy()
            yield daemon


def isolate_environment() -> None:
    """Removes the variables that would override a benchmark's settings."""
    for name in [name for name in os.environ if name.startswith(("JOBQ_", "PG"))]:
        if name != "JOBQ_PYTHON_ENGINE":
            del os.environ[name]


class JobTable:
    """Reads the table `jobs` through a sqlite3 or psycopg connection."""

    def __init__(self, connection):
        self._connection = connection
        self._watermark = 0

    def wait(self) -> None:
        """Waits until all jobs have finished. Each poll starts at the oldest unfinished job, so it costs little."""
        query = "SELECT seq FROM jobs WHERE seq >= {} AND completed_at IS NULL ORDER BY seq LIMIT 1"
        while unfinished := self._connection.execute(query.format(self._watermark)).fetchall():
            ((self._watermark,),) = unfinished
            time.sleep(0.01)

    def distinct_results(self) -> int:
        return self._connection.execute("SELECT count(DISTINCT result) FROM jobs").fetchone()[0]

    def verify(self, total: int) -> None:
        """Checks that there are `total` jobs, and that each completed in its only attempt."""
        query = """
            SELECT count(*), count(*) FILTER (WHERE status = 'completed' AND attempts = 1),
                   (SELECT count(*) FROM jobs__attempts), min(error)
            FROM jobs"""
        ((jobs, once, attempts, error),) = self._connection.execute(query).fetchall()
        if not total == jobs == once == attempts:
            raise Failure(f"of {total} jobs, {jobs} exist and {once} completed once, in {attempts} attempts: {error}")

"""Counts the fuel of the JavaScript template in a warm instance."""

import sqlite3
import statistics
import tempfile
from contextlib import closing
from pathlib import Path

from harness.counts.client import enqueue_each
from harness.services import daemon

JOBS = 50


def per_job() -> int:
    with tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        with (
            daemon.serve(directory, "js", reuse=True) as server,
            closing(sqlite3.connect(directory / "jobq.db")) as database,
        ):
            table = daemon.JobTable(database)
            for _ in enqueue_each(server, JOBS):
                table.wait()
            table.verify(JOBS)
            attempts = database.execute("SELECT fuel FROM jobs__attempts WHERE warm")
            return statistics.median_low(fuel for (fuel,) in attempts)

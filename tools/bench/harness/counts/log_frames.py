"""Counts the frames that SQLite writes to its log for a job that is enqueued on its own."""

import sqlite3
import tempfile
from contextlib import closing
from pathlib import Path

from harness.counts.client import enqueue_each
from harness.services import daemon

JOBS = 4000


def per_job() -> float:
    with tempfile.TemporaryDirectory(dir="/dev/shm") as name:
        file = Path(name, "jobq.db")
        with (
            daemon.serve(Path(name), "external") as server,
            closing(sqlite3.connect(file)) as reader,
            closing(sqlite3.connect(file)) as observer,
        ):
            list(enqueue_each(server, 1))
            # The log can't restart while a snapshot needs it.
            reader.execute("BEGIN")
            reader.execute("SELECT count(*) FROM jobs").fetchall()
            before = _frames(observer)
            list(enqueue_each(server, JOBS))
            return round((_frames(observer) - before) / JOBS, 2)


def _frames(database: sqlite3.Connection) -> int:
    """A checkpoint reports -1 frames while the daemon runs its own."""
    while True:
        _, frames, _ = database.execute("PRAGMA wal_checkpoint").fetchone()
        if frames >= 0:
            return frames

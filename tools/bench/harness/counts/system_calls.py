"""Counts a daemon's system calls per no-op job that is enqueued over HTTP after the previous one has completed."""

import re
import signal
import sqlite3
import subprocess
import tempfile
import time
from collections import Counter
from contextlib import closing
from pathlib import Path

from harness.counts.client import enqueue_each
from harness.processes import Failure, background, log
from harness.services import daemon

# These jobs aren't counted, because the first ones also pay for the daemon's start-up.
WARM_UP_JOBS = 200
JOBS = 2000


def per_job() -> float:
    # In memory, because a slow disk would give the daemon's timers longer to add their own calls.
    with tempfile.TemporaryDirectory(dir="/dev/shm") as name:
        directory = Path(name)
        with daemon.serve(directory, "noop") as server, closing(sqlite3.connect(directory / "jobq.db")) as database:
            _run_jobs(server, database, WARM_UP_JOBS)
            summary = directory / "summary"
            strace = ["strace", "--follow-forks", "--summary-only", "--summary-columns=calls,name", "--output", summary]
            strace += ["--attach", server.process.pid]
            with background(*strace, stop=signal.SIGINT, stderr=subprocess.PIPE) as tracer:
                if "attached" not in (message := tracer.stderr.readline()):
                    raise Failure(f"strace cannot attach to the daemon: {message}")
                _run_jobs(server, database, JOBS)
            daemon.JobTable(database).verify(WARM_UP_JOBS + JOBS)
        calls = _parse(summary.read_text())
    log(", ".join(f"{name} {count / JOBS:.1f}" for name, count in calls.most_common(12)))
    return round(calls.total() / JOBS, 1)


def _run_jobs(server: daemon.Daemon, database: sqlite3.Connection, jobs: int) -> None:
    for _ in enqueue_each(server, jobs):
        while database.execute("SELECT completed_at FROM jobs ORDER BY seq DESC LIMIT 1").fetchall() == [(None,)]:
            time.sleep(0.001)


def _parse(summary: str) -> Counter:
    rows = re.findall(r"^ *(\d+) (\w+)$", summary, re.MULTILINE)
    return Counter({name: int(count) for count, name in rows if name != "total"})

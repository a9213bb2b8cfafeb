"""Counts the instructions per no-op job under load, with callgrind."""

import re
import tempfile
from pathlib import Path

from harness.install import JOBQ
from harness.processes import run

FEW_JOBS = 512
MANY_JOBS = 12_800
# The pool claims ahead according to how long jobs take. With many slots, that hardly affects the size of a claim.
SLOTS = 256


def per_job() -> int:
    # The difference cancels out the startup.
    return (_count(MANY_JOBS) - _count(FEW_JOBS)) // (MANY_JOBS - FEW_JOBS)


def _count(jobs: int) -> int:
    with tempfile.TemporaryDirectory() as directory:
        callgrind = ["valgrind", "--tool=callgrind", "--fair-sched=yes", "--callgrind-out-file=profile"]
        benchmark = ["bench", "throughput", "--no-floors", "--concurrency", SLOTS, "--jobs", jobs]
        run(*callgrind, JOBQ, *benchmark, cwd=directory)
        return int(re.search(r"^totals: (\d+)", Path(directory, "profile").read_text(), re.MULTILINE)[1])

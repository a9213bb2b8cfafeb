"""Counts the instructions per no-op job with callgrind, and fails if they exceed the baseline by more than 5 %."""

import argparse
import json
import os
import platform
import re
import sys
import tempfile
from pathlib import Path

from harness.install import JOBQ, REPO
from harness.processes import run

BASELINES = REPO / "bench/instructions.json"
TOLERANCE = 0.05
FEW_JOBS, MANY_JOBS = 512, 12_800
# The pool claims ahead according to how long jobs take. With many slots, that hardly affects the size of a claim.
SLOTS = 256


def instructions(jobs: int) -> int:
    with tempfile.TemporaryDirectory() as directory:
        callgrind = ["valgrind", "--tool=callgrind", "--fair-sched=yes", "--callgrind-out-file=profile"]
        benchmark = ["bench", "throughput", "--no-floors", "--concurrency", SLOTS, "--jobs", jobs]
        run(*callgrind, JOBQ, *benchmark, cwd=directory)
        return int(re.search(r"^totals: (\d+)", Path(directory, "profile").read_text(), re.MULTILINE)[1])


def main() -> None:
    parser = argparse.ArgumentParser(prog="bench/run instructions", description=__doc__)
    parser.add_argument("--update", action="store_true", help="make the current count the baseline")
    update = parser.parse_args().update

    # jobq sizes its thread pools by the available cores, so this makes all machines look alike.
    os.sched_setaffinity(0, [min(os.sched_getaffinity(0))])
    # Otherwise, a woken thread sometimes preempts its waker, and batch sizes vary from run to run.
    os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))
    # The difference cancels out the startup.
    per_job = (instructions(MANY_JOBS) - instructions(FEW_JOBS)) // (MANY_JOBS - FEW_JOBS)
    print(f"{per_job:,} instructions per job")

    baselines, architecture = json.loads(BASELINES.read_text()), platform.machine()
    if update:
        BASELINES.write_text(json.dumps(baselines | {architecture: per_job}, indent=2) + "\n")
    elif architecture not in baselines:
        print(f"warning: there is no baseline for {architecture}; add one with `bench/run instructions --update`")
    else:
        change = per_job / baselines[architecture] - 1
        print(f"{change:+.1%} against the baseline of {baselines[architecture]:,}")
        if change > TOLERANCE:
            sys.exit("error: jobs have become more expensive; to accept that, run `bench/run instructions --update`")
        if change < -TOLERANCE:
            print("warning: the baseline is high enough to hide a rise; lower it with `bench/run instructions --update`")


if __name__ == "__main__":
    main()

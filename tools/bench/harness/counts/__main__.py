"""Counts what a job costs, in units that don't depend on speed, and fails if a count has risen above its baseline."""

import argparse
import json
import os
import platform
import sys

from harness.counts import fuel, instructions, log_frames, system_calls
from harness.install import REPO
from harness.services.daemon import isolate_environment

BASELINES = REPO / "tools/bench/counts.json"

# The function that takes each count, and by how much the count may exceed its baseline.
COUNTS = {
    "instructions": (instructions.per_job, 0.05),
    "system calls": (system_calls.per_job, 0.10),
    "log frames": (log_frames.per_job, 0.05),
    "units of fuel": (fuel.per_job, 0.05),
}


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/bench/run counts", description=__doc__)
    parser.add_argument("--update", action="store_true", help="make the current counts the baseline")
    update = parser.parse_args().update

    isolate_environment()
    # jobq sizes its thread pools by the available cores, so this makes all machines look alike.
    os.sched_setaffinity(0, [min(os.sched_getaffinity(0))])
    # Otherwise, a woken thread sometimes preempts its waker, and batch sizes vary from run to run.
    os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))
    counts = {}
    for name, (count, _) in COUNTS.items():
        counts[name] = count()
        print(f"{counts[name]:,} {name} per job")

    baselines = json.loads(BASELINES.read_text())
    architecture = platform.machine()
    if update:
        BASELINES.write_text(json.dumps(baselines | {architecture: counts}, indent=2) + "\n")
    elif architecture in baselines:
        compare(counts, baselines[architecture])
    else:
        print(f"warning: there is no baseline for {architecture}; add one with `tools/bench/run counts --update`")


def compare(counts: dict[str, float], baseline: dict[str, float]) -> None:
    has_risen = False
    for name, (_, tolerance) in COUNTS.items():
        change = counts[name] / baseline[name] - 1
        print(f"{name}: {change:+.1%} against the baseline of {baseline[name]:,}")
        if change > tolerance:
            has_risen = True
        if change < -tolerance:
            print(
                "warning: the baseline is high enough to hide a rise; lower it with `tools/bench/run counts --update`"
            )
    if has_risen:
        sys.exit(
            "error: jobs have become more expensive; to accept that, run `tools/bench/run counts --update`, "
            "and give the reason in the commit message"
        )


if __name__ == "__main__":
    main()

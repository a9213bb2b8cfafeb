"""Runs `jobq bench`, the benchmark that ships in the binary."""

import json

from harness.install import JOBQ
from harness.plan import Plan
from harness.processes import run, time_limit

# Payload sizes in bytes, with the number of jobs for each.
PAYLOADS = {100: 50_000, 4096: 20_000, 65_536: 3000}


def jobq_bench(plan: Plan, *arguments) -> dict:
    # An empty directory has no jobq.toml, so the default settings apply.
    with plan.scratch() as directory, time_limit(240):
        return json.loads(run(JOBQ, "bench", *arguments, "--output", "json", cwd=directory))


def throughput(plan: Plan) -> dict[str, list[dict]]:
    """Returns a report per round for each payload size."""
    reports = {str(size): [] for size in PAYLOADS}
    for _, (size, jobs) in plan.rounds(3, PAYLOADS.items()):
        options = ["--payload-bytes", size, "--jobs", plan.size(jobs, smoke=50)]
        reports[str(size)].append(jobq_bench(plan, "throughput", *options))
    return reports

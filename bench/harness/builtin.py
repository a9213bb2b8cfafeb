"""The benchmarks of `jobq bench` and `jobq-bench`."""

import json

from harness.install import JOBQ
from harness.plan import Plan
from harness.processes import run, time_limit

# The options of each benchmark of `jobq-bench`, for a full run and for a smoke test.
OPTIONS = {
    "latency": ([], ["--samples", 3, "--jobs", 300]),
    "client": ([], ["--jobs", 20]),
    "scale": ([], ["--rows", 1000, "--jobs", 300]),
    "idle": (["--time", "120s"], ["--time", "1s"]),
    "memory": ([], ["--jobs", 300]),
}

# Payload sizes in bytes, with the number of jobs for each.
PAYLOADS = {100: 50_000, 4096: 20_000, 65_536: 3000}


def jobq_bench(plan: Plan, *arguments) -> dict:
    return _report(plan, JOBQ, "bench", *arguments)


def throughput(plan: Plan) -> dict[str, list[dict]]:
    """Returns a report per round for each payload size."""
    reports = {str(size): [] for size in PAYLOADS}
    for _, (size, jobs) in plan.rounds(3, PAYLOADS.items()):
        options = ["--payload-bytes", size, "--jobs", plan.size(jobs, smoke=50)]
        reports[str(size)].append(jobq_bench(plan, "throughput", *options))
    return reports


def developer_benchmark(name: str, plan: Plan) -> dict:
    full, smoke = OPTIONS[name]
    return _report(plan, JOBQ.with_name("jobq-bench"), name, *plan.size(full, smoke=smoke))


def _report(plan: Plan, *command) -> dict:
    # An empty directory has no jobq.toml, so the default settings apply.
    with plan.scratch() as directory, time_limit(240):
        return json.loads(run(*command, "--output", "json", cwd=directory))

"""The benchmarks of `jobq bench` and `jobq-bench`."""

import json

from harness.install import JOBQ
from harness.plan import Plan
from harness.processes import run

# The options of each benchmark of `jobq-bench`, for a full run and for a smoke test.
OPTIONS = {
    "client": ([], ["--jobs", 20]),
    "scale": ([], ["--rows", 1000, "--jobs", 300]),
    "idle": (["--time", "15s"], ["--time", "1s"]),
    "memory": ([], ["--jobs", 300]),
}

# Payload sizes in bytes, with the number of jobs for each.
PAYLOADS = {100: 50_000, 4096: 20_000, 65_536: 1500}


def jobq_bench(plan: Plan, *arguments) -> dict:
    return _report(plan, JOBQ, "bench", *arguments)


def throughput(plan: Plan) -> list[dict]:
    runs = ["--runs", plan.size(3, smoke=1)]
    return [
        jobq_bench(plan, "throughput", "--payload-bytes", size, "--jobs", plan.size(jobs, smoke=50), *runs)
        for size, jobs in PAYLOADS.items()
    ]


def latency(plan: Plan) -> dict:
    return jobq_bench(plan, "latency", *plan.size([], smoke=["--samples", 3, "--jobs", 300]))


def developer_benchmark(name: str, plan: Plan) -> dict:
    full, smoke = OPTIONS[name]
    return _report(plan, JOBQ.with_name("jobq-bench"), name, *plan.size(full, smoke=smoke))


def _report(plan: Plan, *command) -> dict:
    # An empty directory has no jobq.toml, so the default settings apply.
    with plan.scratch() as directory:
        return json.loads(run(*command, "--output", "json", cwd=directory, timeout=240))

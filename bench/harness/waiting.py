"""Measures what waiting jobs cost a daemon, and how often a parent of many children wakes.

    bench/run waiting [--jobs N] [--database URL]

Each case gets its own queue and daemon, and real handlers suspend its jobs. The rounds then alternate between the queues,
and each figure is a median. The queues are in SQLite unless --database names an empty PostgreSQL database:

    pg_virtualenv -t bench/run waiting --database postgres://
"""

import argparse
import contextlib
import json
import shutil
import socket
import statistics
import tempfile
import time
import urllib.request
from pathlib import Path

from harness.install import JOBQ, REPO
from harness.processes import Failure, background, log, run, wait_until_ready

SETTINGS = """
queue = {{ database = "{database}", table = "{table}" }}
server.listen = "{address}"
worker.concurrency = 16
jobs.work = {{ plugin = "steps.wasm", enqueue = ["work", "never"] }}
jobs.never.handler = "external"
"""
SIGNAL = [{"op": "signal", "name": "go", "timeout_ms": 86_400_000}]
ROUNDS, BATCH, IDLE_SECONDS = 7, 3_000, 3


def parent_of(job_type: str, children: int) -> list:
    spawn = {"op": "spawn", "name": "spawn", "type": job_type, "payloads": [[]], "count": children}
    return [spawn, {"op": "join", "name": "join"}]


# The nth waiting job of each case.
CASES = {
    "none": None,
    "signals": lambda _: {"payload": SIGNAL},
    "signals_in_groups": lambda number: {"payload": SIGNAL, "group": str(number)},
    "children": lambda _: {"payload": parent_of("never", 1)},
}


class Queue:
    def __init__(self, stack: contextlib.ExitStack, table: str, database: str):
        self.home = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="jobq-bench-")))
        with socket.create_server(("127.0.0.1", 0)) as unused:
            self.address = f"127.0.0.1:{unused.getsockname()[1]}"
        (self.home / "plugins").mkdir()
        shutil.copy(REPO / "tests/guests/steps.wasm", self.home / "plugins")
        (self.home / "jobq.toml").write_text(SETTINGS.format(database=database, table=table, address=self.address))
        self.daemon = stack.enter_context(background(JOBQ, "run", cwd=self.home))
        wait_until_ready(self.daemon, JOBQ, "health", cwd=self.home)

    def run_all(self, jobs: list) -> None:
        """Enqueues jobs and waits until each has finished or is suspended. The marker's low priority makes it run last."""
        for start in range(0, len(jobs), 10_000):
            self.post("/v1/jobs/bulk", [{"type": "work", **job} for job in jobs[start : start + 10_000]])
        self.finish({"payload": [], "priority": -1})

    def finish(self, job: dict) -> dict:
        id = self.post("/v1/jobs", {"type": "work", **job})["id"]
        run(JOBQ, "wait", id, cwd=self.home)
        return json.loads(run(JOBQ, "show", id, "-o", "json", cwd=self.home))

    def post(self, path: str, body):
        headers = {"Content-Type": "application/json"}
        request = urllib.request.Request(f"http://{self.address}{path}", json.dumps(body).encode(), headers)
        with urllib.request.urlopen(request) as response:
            return json.load(response)

    def cpu_seconds(self) -> float:
        threads = Path(f"/proc/{self.daemon.pid}/task").glob("*/schedstat")
        return sum(int(thread.read_text().split()[0]) for thread in threads) / 1e9

    def jobs_per_second(self) -> float:
        started = time.monotonic()
        self.run_all([{"payload": []}] * BATCH)
        return BATCH / (time.monotonic() - started)


def idle_percent(queues: dict) -> dict:
    """Returns the percentage of a core that each daemon uses. A thread that exits can only make a sample too low."""
    before = {name: queue.cpu_seconds() for name, queue in queues.items()}
    time.sleep(IDLE_SECONDS)
    return {name: (queue.cpu_seconds() - before[name]) / IDLE_SECONDS * 100 for name, queue in queues.items()}


def main() -> None:
    parser = argparse.ArgumentParser(prog="bench/run waiting", description=__doc__.splitlines()[0])
    parser.add_argument("--jobs", type=int, default=100_000, help="the number of waiting jobs in each case")
    parser.add_argument("--database", default="jobq.db", help="the URL of an empty PostgreSQL database")
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        queues = {name: Queue(stack, name, options.database) for name in CASES}
        for name, job in CASES.items():
            log(f"suspending jobs: {name}")
            queues[name].run_all([job(number) for number in range(options.jobs if job else 0)])
        rates = []
        for number in range(ROUNDS):
            order = list(queues)[:: -1 if number % 2 else 1]
            rates.append({name: queues[name].jobs_per_second() for name in order})
        idle = [idle_percent(queues) for _ in range(ROUNDS)]

        print(f"{f'{options.jobs:,} waiting for':<22}{'idle CPU':>10}{'jobs/s':>10}{'ratio':>7}  range")
        for name, queue in queues.items():
            waiting = json.loads(run(JOBQ, "status", "-o", "json", cwd=queue.home))["pending"]
            if waiting != {"none": 0, "children": 2 * options.jobs}.get(name, options.jobs):
                raise Failure(f"{name}: {waiting} jobs are pending")
            ratios = [rate[name] / rate["none"] for rate in rates]
            cpu, rate = (statistics.median(each[name] for each in samples) for samples in (idle, rates))
            print(f"{name:<22}{cpu:>8.3f} %{rate:>10.0f}{statistics.median(ratios):>7.2f}  {min(ratios):.2f}-{max(ratios):.2f}")
        parent = queues["none"].finish({"payload": parent_of("work", 1_000)})
        print("attempts of a parent of 1,000 children:", ", ".join(attempt["outcome"] for attempt in parent["attempts_log"]))


if __name__ == "__main__":
    main()

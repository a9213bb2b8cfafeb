"""Measures what thousands of idle deployed scripts cost a daemon.

    tools/bench/run deployments [--types N] [--database URL]

Two queues have the same busy type, and one of them also has N different scripts. All are deployed through the API. The
queues are in SQLite unless --database names an empty PostgreSQL database:

    pg_virtualenv -t tools/bench/run deployments --database postgres://
"""

import argparse
import contextlib
import hashlib
import json
import statistics
import tempfile
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness.install import JOBQ
from harness.processes import Failure, cpu_seconds, log, run
from harness.services import daemon
from support.ports import free_port

TOKEN = "benchmark"
SETTINGS = """
queue = {{ database = "{database}", table = "{table}" }}
worker.concurrency = 16
server.tokens.bench = {{ sha256 = "{sha256}", roles = ["deploy", "enqueue", "read"] }}
jobs."*" = {{ max_types = 1_000_000, max_schedules = 1_000_000 }}
"""
SCRIPT = """
const rates = {{ standard: {number}, express: {number} * 2 }}

export function handle(order) {{
  return {{ price: rates[order.shipping], started: Date.now() }}
}}
"""
ORDER = {"shipping": "standard"}
BUSY = "busy"
COLD_SAMPLES = 200

# A daemon deactivates a type that has had no jobs for five seconds.
SETTLE_SECONDS = 7

# What the dashboard's overview and Prometheus poll.
POLLED = ["/v1/status", "/v1/types", "/v1/plugins", "/v1/schedules", "/metrics"]


def name_of(number: int) -> str:
    return f"customer{number}.price"


class Queue:
    def __init__(self, stack: contextlib.ExitStack, table: str, database: str):
        self.home = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="jobq-bench-")))
        self.port = free_port()
        sha256 = hashlib.sha256(TOKEN.encode()).hexdigest()
        settings = SETTINGS.format(database=database, table=table, sha256=sha256)
        (self.home / "jobq.toml").write_text(settings)
        (self.home / "plugins").mkdir()
        self.running = stack.enter_context(contextlib.ExitStack())
        self.start()
        self.deploy(BUSY, 0)

    def start(self) -> None:
        self.daemon = self.running.enter_context(daemon.running(self.home, self.port))

    def send(self, method: str, path: str, body=None) -> bytes:
        headers = {"Content-Type": "application/json", "Authorization": f"Bearer {TOKEN}"}
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(self.daemon.url + path, data, headers, method=method)
        with urllib.request.urlopen(request) as response:
            return response.read()

    def deploy(self, name: str, number: int) -> None:
        self.send("PUT", f"/v1/types/{name}", {"language": "js", "source": SCRIPT.format(number=number)})

    def schedule(self, name: str) -> None:
        self.send("PUT", f"/v1/schedules/{name}", {"type": name, "payload": ORDER, "cron": "0 3 1 6 *"})

    def enqueue(self, name: str, **options) -> str:
        return json.loads(self.send("POST", "/v1/jobs", {"type": name, "payload": ORDER, **options}))["id"]

    def started_at(self, id: str, number: int) -> float:
        """Waits for a job of the script with this number, and returns when its handler began, in Unix time."""
        # Starting `jobq wait` would take a core and new database connections just while the script is loading.
        while True:
            job = json.loads(self.send("GET", f"/v1/jobs/{id}?wait=30s"))
            if job["status"] not in ("pending", "running"):
                break
        if job["status"] != "completed":
            raise Failure(f"a job of script {number} is {job['status']}")
        result = json.loads(job["result"])
        if result["price"] != number:
            raise Failure(f"a job of script {number} returned {result}")
        return result["started"] / 1000

    def run_all(self, names: list[str]) -> None:
        """Runs a job for each name."""
        self.send("POST", "/v1/jobs/bulk", [{"type": name, "payload": ORDER} for name in names])
        self.started_at(self.enqueue(BUSY, priority=-1), 0)
        while True:
            status = json.loads(self.send("GET", "/v1/status"))
            if status["failed"] or status["dead"]:
                raise Failure("a job has failed")
            if not status["pending"] and not status["running"]:
                return
            time.sleep(0.05)

    def jobs_per_second(self, jobs: int) -> float:
        started = time.monotonic()
        self.send("POST", "/v1/jobs/bulk", [{"type": BUSY, "payload": ORDER}] * jobs)
        self.started_at(self.enqueue(BUSY, priority=-1), 0)
        return jobs / (time.monotonic() - started)

    def milliseconds_to_start(self, number: int) -> float:
        sent = time.time()
        return (self.started_at(self.enqueue(name_of(number)), number) - sent) * 1000

    def seconds_to_first_job(self, number: int) -> float:
        """Restarts the daemon with a job waiting, and returns the time until its handler began."""
        self.running.close()
        id = run(JOBQ, "enqueue", name_of(number), json.dumps(ORDER), cwd=self.home).strip()
        launched = time.time()
        self.start()
        return self.started_at(id, number) - launched

    def describe_idle(self) -> str:
        time.sleep(SETTLE_SECONDS)
        before = cpu_seconds(self.daemon.process.pid)
        time.sleep(SETTLE_SECONDS)
        percent = (cpu_seconds(self.daemon.process.pid) - before) / SETTLE_SECONDS * 100
        status = Path(f"/proc/{self.daemon.process.pid}/status").read_text()
        kibibytes = int(status.partition("VmRSS:")[2].split()[0])
        return f"{kibibytes * 1024 / 1e6:.0f} MB resident, {percent:.1f} % of a core"


def show(what: str, figure: str) -> None:
    print(f"{what:<42}{figure}", flush=True)


def spread(milliseconds: list[float]) -> str:
    ordered = sorted(milliseconds)
    median = statistics.median(ordered)
    return f"median {median:.0f} ms, p99 {ordered[len(ordered) * 99 // 100]:.0f} ms, max {ordered[-1]:.0f} ms"


def compare_throughput(alone: Queue, crowded: Queue, jobs: int, count: int) -> str:
    """Alternates between the queues, and returns the median ratio of their rates within a round."""
    rounds = []
    for number in range(count):
        order = [alone, crowded] if number % 2 else [crowded, alone]
        rounds.append({queue: queue.jobs_per_second(jobs) for queue in order})
    ratios = [rates[crowded] / rates[alone] for rates in rounds]
    baseline = statistics.median(rates[alone] for rates in rounds)
    lower, median, upper = statistics.quantiles(ratios)
    return f"{median:.2f} (quartiles {lower:.2f}-{upper:.2f}) of {baseline:.0f} jobs/s"


def for_each(numbers: range, request) -> float:
    """Sends a request for each number, two at a time, and returns the requests per second."""
    started = time.monotonic()
    with ThreadPoolExecutor(2) as threads:
        list(threads.map(request, numbers))
    return len(numbers) / (time.monotonic() - started)


def measure(alone: Queue, crowded: Queue, types: int, jobs: int, rounds: int) -> None:
    numbers = range(types)
    log(f"deploying {types:,} scripts")
    show("deployments per second", f"{for_each(numbers, lambda number: crowded.deploy(name_of(number), number)):.0f}")

    started = time.monotonic()
    crowded.run_all([name_of(number) for number in numbers])
    show("one job of every type", f"{time.monotonic() - started:.1f} s")
    show("idle, after every type has run", crowded.describe_idle())

    show("first job after a restart", f"{crowded.seconds_to_first_job(0):.2f} s")
    show("idle, after the restart", crowded.describe_idle())

    sample = numbers[1 :: max(1, types // COLD_SAMPLES)]
    show("enqueue to start, cold", spread([crowded.milliseconds_to_start(number) for number in sample]))
    show("enqueue to start, loaded", spread([crowded.milliseconds_to_start(sample[-1]) for _ in sample]))
    show("busy type", compare_throughput(alone, crowded, jobs, rounds))

    for_each(numbers, lambda number: crowded.schedule(name_of(number)))
    show("busy type, with a schedule for every type", compare_throughput(alone, crowded, jobs, rounds))
    show("idle, with the schedules", crowded.describe_idle())

    for path in POLLED:
        started = time.monotonic()
        body = crowded.send("GET", path)
        show(f"GET {path}", f"{(time.monotonic() - started) * 1000:.0f} ms, {len(body) / 1000:.0f} kB")


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/bench/run deployments", description=__doc__.splitlines()[0])
    parser.add_argument("--types", type=int, default=5_000, help="the number of deployed scripts, from 2 to 10,000")
    parser.add_argument("--jobs", type=int, default=5_000, help="the jobs of the busy type in each round")
    parser.add_argument("--rounds", type=int, default=25, help="the rounds of each comparison of throughput")
    parser.add_argument("--database", default="jobq.db", help="the URL of an empty PostgreSQL database")
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        alone = Queue(stack, "alone", options.database)
        crowded = Queue(stack, "crowded", options.database)
        measure(alone, crowded, options.types, options.jobs, options.rounds)


if __name__ == "__main__":
    main()

"""The CPU time of the handlers in tools/bench/jobs: in fresh and reused instances, in jobq's worker, and on another queue."""

import re
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from harness import install
from harness.comparison.rows import (
    APALIS,
    BULLMQ,
    CELERY,
    GO,
    JAVASCRIPT,
    NODE_WORKER,
    PYTHON,
    PYTHON_WORKER,
    Row,
    Workload,
)
from harness.comparison.session import Session
from harness.plan import Plan
from harness.processes import Failure, log, time_limit
from harness.services import postgres, slow_api
from harness.services.daemon import Access
from support.ports import free_port

ROUNDS = 5

# A fresh instance is this many times as slow, roughly, so it gets that many fewer jobs.
FRESH_SHARE = 4


class Job(NamedTuple):
    name: str
    # Its source in tools/bench/jobs, or the language of a template.
    file: str
    # The number of jobs in a run.
    size: int
    # Whether each job sends one request or inserts one row.
    has_effect: bool = True


SCRIPTS = [
    Job("Small JavaScript", "js/jobs/small.js", 4000, has_effect=False),
    Job("`fetch` with zod", "js/jobs/fetch.js", 600),
    Job("pg, with its default pool", "js/jobs/insert.js", 600),
    Job("Small Python", "python/jobs/small.py", 1000, has_effect=False),
    Job("requests with pydantic", "python/jobs/post.py", 300),
    Job("SQLAlchemy with pg8000", "python/jobs/insert.py", 200),
    Job("openai", "python/jobs/chat.py", 200),
]

COMPONENTS = [
    Job("Rust template", "rust", 8000, has_effect=False),
    Job("Go template", "go", 4000, has_effect=False),
    Job("Rust, with tokio-postgres", "rust/jobs/insert", 4000),
    Job("Go, with pgx", "go/jobs/insert", 4000),
]

# The other queues that run a component's job: BullMQ the same query with pg, and apalis the same function.
COMPONENT_PEERS = {
    "rust/jobs/insert": {"bullmq": replace(BULLMQ, job="js/jobs/insert.js"), "apalis": APALIS},
    "go/jobs/insert": {"bullmq": replace(BULLMQ, job="js/jobs/insert.js")},
}


def measure_components(plan: Plan) -> list[dict]:
    return _measure(COMPONENTS, _component_modes, plan)


def measure_scripts(plan: Plan) -> list[dict]:
    return _measure(SCRIPTS, _script_modes, plan)


def _measure(jobs: list[Job], modes_of: Callable[[Job], dict[str, Row]], plan: Plan) -> list[dict]:
    """Returns each job's name, and its CPU time in milliseconds per mode and round."""
    jobs = [job for job in jobs if re.search(plan.only, job.name)]
    with slow_api.serve(delay=0) as api, _database(plan) as (connection, url, address):
        variables = {"API_URL": api.origin, "API_KEY": "a key that any server accepts", "DATABASE_URL": url}
        access = Access(http=[api.origin], tcp=[address], secrets=variables)

        def effects() -> int:
            return api.responses + connection.execute("SELECT count(*) FROM events").fetchone()[0]

        return [{"name": job.name, "cpu_ms": _measure_job(job, modes_of(job), plan, access, effects)} for job in jobs]


def _component_modes(job: Job) -> dict[str, Row]:
    sandboxed = replace(GO, handler=job.file)
    return {"fresh": sandboxed, "reused": replace(sandboxed, reuse=True)} | COMPONENT_PEERS.get(job.file, {})


def _script_modes(job: Job) -> dict[str, Row]:
    is_python = job.file.endswith(".py")
    sandboxed = replace(PYTHON if is_python else JAVASCRIPT, handler=job.file)
    worker = PYTHON_WORKER if is_python else NODE_WORKER
    peer = CELERY if is_python else BULLMQ
    return {
        "fresh": sandboxed,
        "reused": replace(sandboxed, reuse=True),
        # More threads would only wait for SQLAlchemy's default pool.
        "worker": replace(worker, job=job.file, concurrency=8 if is_python else worker.concurrency),
        "peer": replace(peer, job=job.file),
    }


def _measure_job(job: Job, modes: dict[str, Row], plan: Plan, access: Access, effects) -> dict[str, list[float]]:
    """Keeps the processes of all modes running, because loading a Python handler takes longer than its runs."""
    for row in modes.values():
        if row.job:
            install.application(Path(row.job).parts[0])
    cpu_ms = {mode: [] for mode in modes}
    sizes = dict.fromkeys(modes, plan.size(job.size, smoke=8))
    sizes["fresh"] //= FRESH_SHARE

    with ExitStack() as stack:
        sessions = {}
        for mode, row in modes.items():
            directory = stack.enter_context(plan.scratch())
            sessions[mode] = Session(stack, directory, row, Workload([row]), None, access)
        with time_limit(600):
            for mode, session in sessions.items():
                session.run(sizes[mode])

            for _, (mode, session) in plan.rounds(ROUNDS, sessions.items()):
                effects_before = effects()
                cpu_before = session.cpu_seconds()
                session.run(sizes[mode])
                cpu_ms[mode].append((session.cpu_seconds() - cpu_before) * 1000 / sizes[mode])
                log(f"  {job.name}, {mode}: {cpu_ms[mode][-1]:.2f} ms")
                if job.has_effect and effects() - effects_before != sizes[mode]:
                    raise Failure(f"{job.name}, {mode}: some jobs didn't have their effect exactly once")

            for session in sessions.values():
                session.verify()
    return cpu_ms


@contextmanager
def _database(plan: Plan) -> Iterator[tuple]:
    """Yields a connection to the application's database, and the URL and address at which it asks for a password."""
    port = free_port()
    with postgres.serve(plan, listen_addresses="127.0.0.1", port=port) as server, server.connect() as connection:
        connection.execute("ALTER ROLE bench PASSWORD 'correct-horse'")
        connection.execute("CREATE TABLE events (id serial PRIMARY KEY, n integer)")
        address = f"127.0.0.1:{port}"
        yield connection, f"postgresql://bench:correct-horse@{address}/postgres", address

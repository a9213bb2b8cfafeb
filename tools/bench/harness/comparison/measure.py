"""Runs a workload on all of its queues, in interleaved rounds."""

import re
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress

from harness import install
from harness.comparison.rows import IN_FLIGHT, Row, Workload
from harness.comparison.session import Session
from harness.plan import Plan
from harness.processes import Failure, cpu_seconds, log, time_limit
from harness.services import postgres, redis

# The duration that each run is sized for.
SECONDS = 2
# A row is skipped after this many failed runs.
MAX_FAILURES = 2


def measure(workload: Workload, plan: Plan) -> list[dict]:
    """Returns the rows, each with its successful `runs` and the `errors` of the others."""
    results = {row: _prepare(row) for row in workload.rows if re.search(plan.only, row.name)}
    compared = {row for pair in workload.ratios for row in pair}
    with ExitStack() as stack:
        needs_server = any(row.store == "PostgreSQL" for row in results)
        server = stack.enter_context(postgres.serve(plan)) if needs_server else None
        for number, (row, result) in plan.rounds(workload.rounds + workload.extra_rounds, results.items()):
            if len(result["errors"]) >= MAX_FAILURES or (number >= workload.rounds and row not in compared):
                continue
            try:
                known_rate = max((run["jobs_per_s"] for run in result["runs"]), default=0)
                result["versions"], run = _run(row, workload, plan, server, known_rate)
                result["runs"].append(run | {"round": number})
                log(f"  {row.label}: {run['jobs_per_s']:,.0f} jobs/s ({run['jobs']:,} jobs)")
            except Exception as error:
                result["errors"].append(str(error))
                log(f"  {row.label} FAILED: {error}")
    return list(results.values())


def _prepare(row: Row) -> dict:
    """Returns the row's empty result. It installs what the row needs now, so that no build separates two runs."""
    # A failure is reported by the row's first run, which tries again.
    with suppress(Failure):
        install.driver(row.driver)
        if row.handler not in (None, "external"):
            install.handler(row.handler)
    producer = f"{install.language(row.driver)}, {row.calls}"
    return vars(row) | {"label": row.label, "producer": producer, "runs": [], "errors": []}


def _run(row: Row, workload: Workload, plan: Plan, server, known_rate: float) -> tuple[list[str], dict]:
    with ExitStack() as stack:
        directory = stack.enter_context(plan.scratch())
        database = stack.enter_context(server.database()) if row.store == "PostgreSQL" else None
        # The first job waits for the daemon to compile its plugin.
        with time_limit(120 if row.handler else 30):
            session = Session(stack, directory, row, workload, database)
            if not workload.enqueues_only:
                session.run(1)
        with time_limit(45):
            if workload.enqueues_only:
                run = _time_enqueues(session, plan.size(workload.enqueues_only, smoke=20))
            else:
                jobs = 20 if plan.smoke else _jobs_per_run(_warm_up(session), known_rate)
                run = _timed(session, session.run, jobs)
            session.verify()
        store = {"Redis": redis, "PostgreSQL": postgres}.get(row.store)
        return session.versions + ([store.version()] if store else []), run


def _time_enqueues(session: Session, jobs: int) -> dict:
    """Warms up with as many jobs as it times. A worker then runs them all, to show that none was lost."""
    session.enqueue(jobs)
    run = _timed(session, session.enqueue, jobs)
    session.start_worker()
    session.run(0)
    return run


def _jobs_per_run(warm_up_rate: float, known_rate: float) -> int:
    """A warm-up understates the rate, so earlier rounds count too, unless the machine has since become much slower."""
    return round(SECONDS * min(max(warm_up_rate, known_rate), 2 * warm_up_rate))


def _warm_up(session: Session) -> float:
    """Runs increasingly large batches of jobs for half a run's duration, and returns the last rate."""
    jobs, deadline = IN_FLIGHT, time.monotonic() + SECONDS / 2
    while True:
        rate = jobs / session.run(jobs)
        if time.monotonic() > deadline:
            return rate
        jobs = max(jobs, round(rate * SECONDS / 4))


def _timed(session: Session, work: Callable[[int], float], jobs: int) -> dict:
    daemon_cpu = cpu_seconds(session.daemon.process.pid) if session.daemon else None
    harness_cpu = time.process_time()
    seconds = work(jobs)
    # The harness only polls and serves the slow API, so a high share would mean that it distorts the run.
    run = {"jobs": jobs, "jobs_per_s": jobs / seconds, "harness_cores": (time.process_time() - harness_cpu) / seconds}
    if session.daemon:
        run["daemon_cpu_ms_per_job"] = (cpu_seconds(session.daemon.process.pid) - daemon_cpu) * 1000 / jobs
    return run

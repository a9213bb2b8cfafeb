"""Runs a workload on all of its queues, in turns."""

import re
import time
from contextlib import ExitStack

from harness import install
from harness.comparison.rows import IN_FLIGHT, Row, Workload
from harness.comparison.session import Session
from harness.plan import Plan
from harness.processes import cpu_seconds, log, time_limit
from harness.services import postgres, redis

# The duration that each run is sized for.
SECONDS = 2


def measure(workload: Workload, plan: Plan) -> list[dict]:
    """Returns the rows with their runs. A row that fails gets an `error` and is skipped from then on."""
    selected = [row for row in workload.rows if re.search(plan.only, row.name)]
    rows = {row: vars(row) | {"language": install.language(row.driver), "runs": []} for row in selected}
    with ExitStack() as stack:
        needs_server = any(row.store == "PostgreSQL" for row in rows)
        server = stack.enter_context(postgres.serve(plan)) if needs_server else None
        for _ in range(plan.size(workload.runs, smoke=1)):
            for row, result in rows.items():
                if "error" in result:
                    continue
                label = f"{row.name} ({row.store}, {row.callers} calls at once{', direct' if row.direct else ''})"
                try:
                    known_rate = max((run["jobs_per_s"] for run in result["runs"]), default=0)
                    result["versions"], run = _run(row, workload, plan, server, known_rate)
                    result["runs"].append(run)
                    log(f"  {label}: {run['jobs_per_s']:,.0f} jobs/s ({run['jobs']:,} jobs)")
                except Exception as error:
                    result["error"] = str(error)
                    log(f"  {label} FAILED: {error}")
    return list(rows.values())


def _run(row: Row, workload: Workload, plan: Plan, server, known_rate: float) -> tuple[list[str], dict]:
    install.driver(row.driver)
    if row.handler not in (None, "external"):
        install.handler(row.handler)

    with ExitStack() as stack:
        directory = stack.enter_context(plan.scratch())
        database = stack.enter_context(server.database()) if row.store == "PostgreSQL" else None
        # The first job waits for the daemon to compile its plugin.
        with time_limit(120 if row.handler else 30):
            session = Session(stack, directory, row, workload, database)
            session.run(1)
        with time_limit(45):
            jobs = 20 if plan.smoke else round(max(_warm_up(session), known_rate) * SECONDS)
            run = _timed(session, jobs)
            session.verify()
        store = {"Redis": redis, "PostgreSQL": postgres}.get(row.store)
        return session.versions + ([store.version()] if store else []), run


def _warm_up(session: Session) -> float:
    """Runs ever more jobs for half a run's duration, and returns the last rate."""
    jobs, deadline = IN_FLIGHT, time.monotonic() + SECONDS / 2
    while True:
        rate = jobs / session.run(jobs)
        if time.monotonic() > deadline:
            return rate
        jobs = max(jobs, round(rate * SECONDS / 4))


def _timed(session: Session, jobs: int) -> dict:
    daemon_cpu = cpu_seconds(session.daemon.pid) if session.daemon else None
    harness_cpu = time.process_time()
    seconds = session.run(jobs)
    # The harness only polls and serves the slow API, so a high share would mean that it distorts the run.
    run = {"jobs": jobs, "jobs_per_s": jobs / seconds, "harness_cores": (time.process_time() - harness_cpu) / seconds}
    if session.daemon:
        run["daemon_cpu_ms_per_job"] = (cpu_seconds(session.daemon.pid) - daemon_cpu) * 1000 / jobs
    return run

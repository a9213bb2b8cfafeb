"""Bare PostgreSQL, `jobq bench throughput`, and the latter beside a long transaction, in interleaved rounds."""

from harness.builtin import jobq_bench
from harness.plan import Plan
from harness.postgres import floor
from harness.processes import log, time_limit
from harness.services import postgres

# The same for all cases, because rates fall as tables grow.
JOBS = 100_000


def measure(plan: Plan) -> dict:
    """Returns the rate of each case in each round."""
    cases = {"bare": _bare, "jobq": _jobq, "long_transaction": _beside_long_transaction}
    jobs, rates = plan.size(JOBS, smoke=300), {name: [] for name in cases}
    with postgres.serve(plan) as server:
        for _, name in plan.rounds(3, cases):
            with server.database() as database:
                rates[name].append(cases[name](plan, database, jobs))
            log(f"  {name}: {rates[name][-1]:,.0f} jobs/s")
    return {"jobs": jobs, "jobs_per_s": rates}


def _bare(_: Plan, database: postgres.Postgres, jobs: int) -> float:
    with time_limit(60), database.connect() as connection:
        return floor.jobs_per_second(connection, jobs)


def _jobq(plan: Plan, database: postgres.Postgres, jobs: int) -> float:
    return jobq_bench(plan, "throughput", "--no-floors", "--database", database.url, "--jobs", jobs)["jobs_per_s"]


def _beside_long_transaction(plan: Plan, database: postgres.Postgres, jobs: int) -> float:
    with database.connect() as holder:
        # An open snapshot keeps PostgreSQL from removing any old row version.
        holder.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
        return _jobq(plan, database, jobs)

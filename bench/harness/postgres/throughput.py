"""`jobq bench throughput` and bare PostgreSQL in turns, alone and beside a long transaction."""

import contextlib
import statistics

from harness.builtin import jobq_bench
from harness.plan import Plan
from harness.postgres import floor
from harness.processes import time_limit
from harness.services import postgres


def measure(plan: Plan) -> dict:
    with time_limit(240), postgres.serve(plan) as server:
        seconds, jobs = plan.size((3, 25_000), smoke=(0, 300))
        alone = [_pair(plan, server, seconds, jobs, held=False) for _ in range(plan.size(3, smoke=1))]
        rate = statistics.median(pair["jobs_per_s"] for pair in alone)
        seconds, jobs = plan.size((22, round(22 * rate)), smoke=(0, 300))
        return {"alone": alone, "long_transaction": [_pair(plan, server, seconds, jobs, held=True)]}


def _pair(plan: Plan, server: postgres.Postgres, floor_seconds: float, jobs: int, *, held: bool) -> dict:
    with _database(server, held) as database, database.connect() as connection:
        bare = floor.jobs_per_second(connection, floor_seconds)
    with _database(server, held) as database:
        report = jobq_bench(plan, "throughput", "--no-floors", "--database", database.url, "--jobs", jobs)
    return {"jobs": jobs, "jobs_per_s": report["jobs_per_s"], "bare_per_s": bare}


@contextlib.contextmanager
def _database(server: postgres.Postgres, held: bool):
    """Yields an empty database. If `held`, an open snapshot keeps vacuum from removing any row."""
    with server.database() as database, database.connect() as holder:
        if held:
            holder.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
        yield database

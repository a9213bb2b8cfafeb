"""Several daemons on one PostgreSQL queue of jobs that sleep, and a single daemon without jobs."""

import collections
import contextlib
import json
import threading
import time

from harness.plan import Plan
from harness.processes import cpu_seconds, log, time_limit
from harness.services import daemon, postgres

SLOTS = 32
SLEEP_MS = 50

SERVER_SETTINGS = {"max_connections": 400, "shared_preload_libraries": "pg_stat_statements"}

BACKLOG = "INSERT INTO jobs (type, payload) SELECT 'bench', %s FROM generate_series(1, %s)"
ACTIVITY = """
    SELECT CASE WHEN state <> 'active' THEN state ELSE coalesce(wait_event_type || ':' || wait_event, 'CPU') END
    FROM pg_stat_activity WHERE application_name LIKE 'jobq%'"""
COSTLIEST = """
    SELECT left(regexp_replace(query, '\\s+', ' ', 'g'), 200), calls, round(total_exec_time)::integer
    FROM pg_stat_statements ORDER BY total_exec_time DESC LIMIT 3"""


def scaling(plan: Plan) -> list[dict]:
    results = []
    with postgres.serve(plan, **SERVER_SETTINGS) as server:
        for count in plan.size([1, 2, 4, 16], smoke=[2]):
            try:
                with time_limit(90):
                    results.append(_drain_backlog(plan, server, count))
            except Exception as error:
                results.append({"daemons": count, "errors": [str(error)]})
                log(f"  {count} daemons FAILED: {error}")
    return results


def idle(plan: Plan) -> dict:
    with time_limit(180), postgres.serve(plan, **SERVER_SETTINGS) as server, _cluster(plan, server, 1) as (sql, _):
        # The polls back off for a minute, and the maintenance repeats every minute.
        settle, seconds = plan.size((65, 60), smoke=(0, 1))
        time.sleep(settle)
        sql.execute("SELECT pg_stat_statements_reset()")
        time.sleep(seconds)
        return {"seconds": seconds, "statements_per_s": _statements(sql) / seconds}


def _drain_backlog(plan: Plan, server: postgres.Postgres, count: int) -> dict:
    ideal = count * SLOTS * 1000 / SLEEP_MS
    warm_up, jobs = count * SLOTS * 2, plan.size(round(ideal * 4), smoke=50)
    with _cluster(plan, server, count) as (sql, pids), _observer(server) as sampler:
        table = daemon.JobTable(sql)
        _enqueue(sql, warm_up)
        table.wait()

        # The clock starts at the commit, because inserting the backlog isn't the daemons' work.
        with sql.transaction():
            _enqueue(sql, jobs)
            sql.execute("SELECT pg_stat_statements_reset()")
            daemon_cpu, server_cpu = sum(map(cpu_seconds, pids)), cpu_seconds(server.pid)
        with _sampling(sampler) as samples:
            started = time.perf_counter()
            table.wait()
            seconds = time.perf_counter() - started
        states = collections.Counter(state for sample in samples for (state,) in sample)
        result = {
            "daemons": count,
            "jobs": jobs,
            "jobs_per_s": jobs / seconds,
            "ideal_per_s": ideal,
            "daemon_cores": (sum(map(cpu_seconds, pids)) - daemon_cpu) / seconds,
            "server_cores": (cpu_seconds(server.pid) - server_cpu) / seconds,
            "statements_per_job": _statements(sql) / jobs,
            "connections": max(map(len, samples)),
            "mean_connections_by_state": {state: seen / len(samples) for state, seen in states.most_common()},
            "costliest_statements": sql.execute(COSTLIEST).fetchall(),
        }
        table.verify(warm_up + jobs)
    log(f"  {count} daemons: {result['jobs_per_s']:,.0f} jobs/s")
    return result


@contextlib.contextmanager
def _cluster(plan: Plan, server: postgres.Postgres, count: int):
    """Yields a connection to a new queue, and the process ids of its daemons."""
    with plan.scratch() as directory, server.database() as database, contextlib.ExitStack() as stack:
        daemons = [daemon.serve(directory / str(n), "sleep", database.url, SLOTS) for n in range(count)]
        pids = [stack.enter_context(each).process.pid for each in daemons]
        sql = stack.enter_context(_observer(database))
        sql.execute("CREATE EXTENSION pg_stat_statements")
        yield sql, pids


def _observer(database: postgres.Postgres):
    """Returns a connection whose statements aren't counted."""
    connection = database.connect()
    connection.execute("SET pg_stat_statements.track = none")
    return connection


def _enqueue(sql, jobs: int) -> None:
    sql.execute(BACKLOG, [json.dumps({"ms": SLEEP_MS}), jobs])
    sql.execute('NOTIFY "jobq.jobs"')


def _statements(sql) -> int:
    return sql.execute("SELECT coalesce(sum(calls), 0)::bigint FROM pg_stat_statements").fetchone()[0]


@contextlib.contextmanager
def _sampling(connection):
    """Yields a list to which a thread adds what each of the daemons' connections is doing, at short intervals."""
    samples, done = [], threading.Event()

    def sample():
        while not (samples and done.wait(0.043)):  # Out of step with the jobs' sleeps.
            samples.append(connection.execute(ACTIVITY).fetchall())

    thread = threading.Thread(target=sample)
    thread.start()
    try:
        yield samples
    finally:
        done.set()
        thread.join()

"""Bare PostgreSQL: a single connection that enqueues, completes and claims one batch per transaction."""

import datetime
import json
import time
import uuid
from pathlib import Path

import psycopg

from harness.processes import Failure

BATCH = 256
PAYLOAD = json.dumps("x" * 98)

ENQUEUE = """
    INSERT INTO jobs (id, type, payload)
    SELECT id, 'bench', payload::json FROM unnest(%s::uuid[], %s::text[]) AS new (id, payload)"""

COMPLETE = """
    WITH completed AS (
      DELETE FROM jobs USING unnest(%s::bigint[], %s::bigint[]) AS held (seq, lease)
      WHERE (jobs.seq, jobs.lease) = (held.seq, held.lease)
      RETURNING jobs.*)
    INSERT INTO history
    SELECT seq, id, type, attempts + 1, worker, started_at, statement_timestamp(), payload, 'null' FROM completed"""

# Starting at the last claimed job skips the dead index entries before it.
CLAIM = """
    UPDATE jobs SET status = 'running', worker = 'floor', lease = lease + 1,
                    started_at = statement_timestamp(), lease_until = statement_timestamp() + interval '15 s'
    WHERE seq = ANY (ARRAY(
      SELECT seq FROM jobs
      WHERE status = 'pending' AND type = 'bench' AND priority = 0
        AND (scheduled_at, seq) > (%s, %s::bigint) AND scheduled_at <= statement_timestamp()
      ORDER BY scheduled_at, seq LIMIT %s FOR UPDATE SKIP LOCKED))
    RETURNING scheduled_at, seq, lease, payload::text"""


def jobs_per_second(connection: psycopg.Connection, jobs: int) -> float:
    connection.execute(Path(__file__).with_suffix(".sql").read_text())
    watermark, claimed, completed = (datetime.datetime.fromtimestamp(0, datetime.UTC), 0), [], 0
    started = time.perf_counter()
    while completed < jobs:
        with connection.transaction():
            connection.execute(ENQUEUE, [[uuid.uuid4() for _ in range(BATCH)], [PAYLOAD] * BATCH])
            leases = [job[1] for job in claimed], [job[2] for job in claimed]
            completed += connection.execute(COMPLETE, leases).rowcount
            claimed = connection.execute(CLAIM, [*watermark, BATCH]).fetchall()
        if len(claimed) != BATCH:
            raise Failure(f"the floor claimed {len(claimed)} of {BATCH} jobs")
        watermark = max(claimed)[:2]
    return completed / (time.perf_counter() - started)

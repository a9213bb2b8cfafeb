"""The workloads, and the queues that run each of them."""

from dataclasses import dataclass, field, replace

# Concurrent enqueue calls of an asynchronous producer, and also the size of a bulk call.
IN_FLIGHT = 256
CONCURRENCY = 64


@dataclass(frozen=True)
class Row:
    name: str
    store: str
    # A directory of tools/bench/peers.
    driver: str
    # For jobq: "external", or a name that `install.handler` accepts.
    handler: str | None = None
    # Concurrent enqueue calls. A blocking API gets one.
    callers: int = IN_FLIGHT
    # Jobs at once, or the size of a worker's batch. `None` is the daemon's default.
    concurrency: int | None = None
    # Whether jobq's client inserts through the application's own connection, bypassing HTTP.
    direct: bool = False
    # Whether the sandbox reuses instances.
    reuse: bool = False
    # For a worker: the file in tools/bench/jobs whose `handle` it calls for each job.
    job: str | None = None

    @property
    def label(self) -> str:
        """Identifies the row within its workload."""
        return f"{self.name} ({self.store}; {self.calls})"

    @property
    def calls(self) -> str:
        return ("sequential" if self.callers == 1 else "concurrent") + (", direct insert" if self.direct else "")


@dataclass(frozen=True)
class Workload:
    rows: list[Row]
    # Its name in the table of ratios.
    title: str = ""
    # The pairs of rows whose ratio is reported.
    ratios: list[tuple[Row, Row]] = field(default_factory=list)
    # Each round runs every row once.
    rounds: int = 3
    # Further rounds with only the rows in `ratios`.
    extra_rounds: int = 0
    # Jobs per enqueue call.
    batch: int = 1
    # Whether each job calls the slow API.
    waits: bool = False
    # If set, only enqueueing this many jobs is timed, and the worker starts afterwards.
    enqueues_only: int | None = None


NOOP = Row("jobq, no-op guest", "SQLite", "jobq-node", "noop")
NOOP_POSTGRES = replace(NOOP, store="PostgreSQL")
WEBHOOK = Row("jobq, Rust webhook plugin", "SQLite", "jobq-node", "webhook")
RUST = Row("jobq, Rust template", "SQLite", "jobq-node", "rust")
GO = Row("jobq, Go template", "SQLite", "jobq-node", "go")
JAVASCRIPT = Row("jobq, JavaScript template", "SQLite", "jobq-node", "js")
PYTHON = Row("jobq, Python template", "SQLite", "jobq-python", "python")
REUSED_GO = replace(GO, name="jobq, Go template, reused", reuse=True)
REUSED_JAVASCRIPT = replace(JAVASCRIPT, name="jobq, JavaScript template, reused", reuse=True)
REUSED_PYTHON = replace(PYTHON, name="jobq, Python template, reused", reuse=True)
PYTHON_NOTIFY = Row("jobq, Python script, reused", "SQLite", "jobq-python", "notify", reuse=True)
NODE_WORKER = Row("jobq, external Node worker", "SQLite", "jobq-node", "external", concurrency=CONCURRENCY)
PYTHON_WORKER = Row("jobq, external Python worker", "SQLite", "jobq-python", "external", concurrency=CONCURRENCY)

BULLMQ = Row("BullMQ", "Redis", "bullmq", concurrency=CONCURRENCY)
APALIS = Row("apalis", "Redis", "apalis", concurrency=CONCURRENCY)
HUEY = Row("huey", "SQLite", "huey", callers=1, concurrency=4)
CELERY = Row("Celery", "Redis", "celery", callers=1, concurrency=1)
PLAINJOB = Row("plainjob", "SQLite", "plainjob", callers=1, concurrency=1)
GRAPHILE = Row("graphile-worker", "PostgreSQL", "graphile-worker", concurrency=24)
PG_BOSS = Row("pg-boss", "PostgreSQL", "pg-boss", concurrency=IN_FLIGHT)
PGMQ = Row("pgmq", "PostgreSQL", "pgmq", concurrency=IN_FLIGHT)
PROCRASTINATE = Row("procrastinate", "PostgreSQL", "procrastinate", concurrency=24)


def each(*rows: Row, **changes) -> list[Row]:
    return [replace(row, **changes) for row in rows]


SEQUENTIAL_JAVASCRIPT, SEQUENTIAL_BULLMQ, SEQUENTIAL_PYTHON = each(REUSED_JAVASCRIPT, BULLMQ, REUSED_PYTHON, callers=1)
SEQUENTIAL_NOOP_POSTGRES, SEQUENTIAL_GRAPHILE, SEQUENTIAL_PGMQ = each(NOOP_POSTGRES, GRAPHILE, PGMQ, callers=1)
WAITING_WEBHOOK, WAITING_PYTHON, WAITING_HUEY = each(WEBHOOK, PYTHON_NOTIFY, HUEY, concurrency=CONCURRENCY)
DIRECT_PYTHON = replace(SEQUENTIAL_PYTHON, direct=True)
NODE_CLIENT = replace(NODE_WORKER, name="jobq, Node client", callers=1)
PYTHON_CLIENT = replace(PYTHON_WORKER, name="jobq, Python client", callers=1)

# A machine's speed drifts, so the two rows of a ratio should be close together.
WORKLOADS = {
    "enqueue": Workload(
        [NODE_CLIENT, SEQUENTIAL_BULLMQ, HUEY, PYTHON_CLIENT, CELERY],
        title="Enqueues alone",
        ratios=[(NODE_CLIENT, SEQUENTIAL_BULLMQ), (PYTHON_CLIENT, HUEY), (PYTHON_CLIENT, CELERY)],
        rounds=5,
        enqueues_only=2000,
    ),
    "single": Workload(
        [NOOP, NODE_WORKER, RUST, REUSED_GO, BULLMQ, REUSED_JAVASCRIPT, JAVASCRIPT]
        + [SEQUENTIAL_BULLMQ, SEQUENTIAL_JAVASCRIPT, PLAINJOB]
        + [PYTHON_WORKER, PYTHON, REUSED_PYTHON, HUEY, SEQUENTIAL_PYTHON, CELERY, DIRECT_PYTHON]
        + [NOOP_POSTGRES, GRAPHILE, PG_BOSS, PGMQ, PROCRASTINATE],
        title="One job per call",
        ratios=[
            (RUST, BULLMQ),
            (REUSED_GO, BULLMQ),
            (REUSED_JAVASCRIPT, BULLMQ),
            (SEQUENTIAL_JAVASCRIPT, SEQUENTIAL_BULLMQ),
            (SEQUENTIAL_PYTHON, HUEY),
            (SEQUENTIAL_PYTHON, CELERY),
        ],
        extra_rounds=2,
    ),
    "bulk": Workload(
        each(NOOP, REUSED_JAVASCRIPT, BULLMQ, NODE_WORKER, PLAINJOB, callers=1)
        + each(NOOP_POSTGRES, GRAPHILE, PG_BOSS, PGMQ, PROCRASTINATE, callers=1),
        title="Bulk",
        ratios=[
            (SEQUENTIAL_JAVASCRIPT, SEQUENTIAL_BULLMQ),
            (SEQUENTIAL_NOOP_POSTGRES, SEQUENTIAL_GRAPHILE),
            (SEQUENTIAL_NOOP_POSTGRES, SEQUENTIAL_PGMQ),
        ],
        extra_rounds=2,
        batch=IN_FLIGHT,
    ),
    "http": Workload(
        each(WEBHOOK, BULLMQ, NODE_WORKER, PLAINJOB, PYTHON_NOTIFY, HUEY, CELERY, concurrency=CONCURRENCY)
        + each(replace(WEBHOOK, store="PostgreSQL"), GRAPHILE, PG_BOSS, PROCRASTINATE, concurrency=CONCURRENCY),
        title="Jobs that wait",
        ratios=[(WAITING_WEBHOOK, BULLMQ), (WAITING_PYTHON, WAITING_HUEY)],
        rounds=1,
        extra_rounds=2,
        waits=True,
    ),
}

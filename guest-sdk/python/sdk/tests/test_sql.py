import asyncio
import sqlite3
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from datetime import datetime, timezone
from functools import wraps
from itertools import count
from typing import Any

import aiosqlite
import psycopg

from jobq import (
    AsyncClient,
    BadRequest,
    ConflictingSignal,
    Context,
    Fatal,
    JobFinished,
    JobKey,
    JobqError,
    NewJob,
    NotFound,
    QueueNotFound,
    SentSignal,
    SignalTimeout,
    SignalTooLate,
    TooManySignals,
    WrongState,
)

from .daemon import WAIT_TIMEOUT, Daemon, DaemonTest, wait_until
from .libraries import POSTGRES, SQLITE, Library, connect
from .postgres import postgres

TRACE = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"


def with_each_library(test: Callable[[Any, Library, str], None]) -> Callable[[Any], None]:
    """Also passes a name that is unique to the run, for keys and tags."""

    @wraps(test)
    def run(self: "SqliteTest") -> None:
        for name in self.libraries:
            with self.subTest(name), connect(name, self.database) as library:
                test(self, library, f"{test.__name__} {name}")

    return run


class SqliteTest(DaemonTest):
    libraries = SQLITE
    database: str

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.database = str(cls.daemon.directory / "jobq.db")

    def autocommit(self) -> Any:
        return self.enterContext(closing(sqlite3.connect(self.database, WAIT_TIMEOUT, isolation_level=None)))

    def connect_async(self) -> Any:
        """With a library that lets several tasks share the connection."""
        return aiosqlite.connect(self.database, timeout=WAIT_TIMEOUT)

    def test_a_refusal_spares_the_statements_that_run_beside_it(self) -> None:
        async def add_rows(db: Any) -> None:
            for number in range(50):
                await db.execute(f"INSERT INTO beside VALUES ({number})")

        async def count_rows_beside(refused: Callable[[Any], Any]) -> Any:
            db = await self.connect_async()
            try:
                await db.execute("CREATE TEMPORARY TABLE beside (number integer)")
                outcomes = await asyncio.gather(add_rows(db), refused(db), return_exceptions=True)
                await db.commit()
                cursor = await db.execute("SELECT count(*) FROM beside")
                return [type(outcome) for outcome in outcomes], await cursor.fetchone()
            finally:
                await db.close()

        client = AsyncClient(self.daemon.url)
        jobs = [NewJob("other"), NewJob("other", after=["missing"])]
        calls: dict[str, Callable[[Any], Any]] = {
            "signal": lambda db: client.send_signal("missing", "go", connection=db),
            "parent": lambda db: client.enqueue_many(jobs, connection=db),
        }
        for name, call in calls.items():
            with self.subTest(name):
                self.assertEqual(asyncio.run(count_rows_beside(call)), ([type(None), NotFound], (50,)))

    def test_a_cancelled_call_finishes_and_spares_the_statements_that_run_beside_it(self) -> None:
        client = AsyncClient(self.daemon.url)
        jobs = [NewJob("other", tags={"test": "cancelled"})] * 40

        async def count_rows_beside_a_cancelled_call() -> Any:
            db = await self.connect_async()
            try:
                await db.execute("CREATE TEMPORARY TABLE beside (number integer)")
                call = asyncio.create_task(client.enqueue_many(jobs, connection=db))
                # This lets the call begin.
                await asyncio.sleep(0)
                self.assertTrue(call.cancel())
                for number in range(10):
                    await db.execute(f"INSERT INTO beside VALUES ({number})")
                with self.assertRaises(asyncio.CancelledError):
                    await call
                await db.commit()
                cursor = await db.execute("SELECT count(*) FROM beside")
                return await cursor.fetchone()
            finally:
                await db.close()

        self.assertEqual(asyncio.run(count_rows_beside_a_cancelled_call()), (10,))
        self.assertEqual(len(self.tagged("test=cancelled")), 40)

    @with_each_library
    def test_a_job_exists_only_if_its_transaction_commits(self, db: Library, name: str) -> None:
        tags = {"test": name}
        db.enqueue_many(NewJob("other", tags=tags, ref="a"), NewJob("other", tags=tags, after=["a"]))
        db.enqueue("other", tags=tags)
        db.end("rollback")
        kept = db.enqueue("other", tags=tags)
        self.assertEqual(self.tagged(f"test={name}"), [])
        db.end("commit")
        self.assertEqual(self.tagged(f"test={name}"), [kept.id])

    @with_each_library
    def test_options_mean_the_same_as_over_http(self, db: Library, name: str) -> None:
        payload = {"text": "ä 100% :type \0", "n": 2**70}
        options: dict[str, Any] = {"priority": -3, "max_attempts": 7, "timeout": 90, "group": "g", "tags": {"a": "é"}}
        options |= {"at": datetime(2100, 1, 2, 3, 4, 5, 678000, timezone.utc), "start_within": "1h"}
        by_sql = db.enqueue("other", payload, traceparent=TRACE, **options)
        delayed = db.enqueue("other", in_="40d", key=name, unique_for="1h")
        db.end("commit")
        by_http = self.client.enqueue("other", payload, traceparent=TRACE, **options)
        first, second = ({**self.client.get(job.id).raw, "id": "", "created_at": ""} for job in (by_sql, by_http))
        self.assertEqual(first, second)
        job = self.client.get(delayed.id)
        held_for = datetime.fromisoformat(job.raw["unique_until"]) - job.scheduled_at
        self.assertEqual(held_for.total_seconds(), 3600 - 40 * 86_400)

    @with_each_library
    def test_a_held_key_returns_its_holder_and_keeps_the_transaction(self, db: Library, name: str) -> None:
        first, second = db.enqueue("other", key=name), db.enqueue("other", key=name)
        db.end("commit")
        self.assertEqual((first.added, second.added, second.id), (True, False, first.id))
        self.assertEqual(self.client.get(first.id).key, name)

    @with_each_library
    def test_a_failed_call_adds_nothing_and_keeps_the_transaction(self, db: Library, name: str) -> None:
        cancelled = self.client.enqueue("other").id
        self.client.cancel(cancelled)
        kept = db.enqueue("other", tags={"test": name})
        with self.assertRaises(NotFound):
            db.enqueue_many(NewJob("other", tags={"test": name}), NewJob("other", after=["missing"]))
        with self.assertRaises(WrongState):
            db.enqueue("other", tags={"test": name}, after=[cancelled])
        db.end("commit")
        self.assertEqual(self.tagged(f"test={name}"), [kept.id])

    def signals(self, id: str) -> dict[str, str]:
        return {signal["name"]: signal["preview"] for signal in self.client.get(id).raw["signals"]}

    @with_each_library
    def test_a_signal_exists_only_if_its_transaction_commits(self, db: Library, name: str) -> None:
        id = self.client.enqueue("other", key=name).id
        db.send_signal(id, "go", "undone")
        db.end("rollback")
        value = ["ä 100% :id", 2**70]
        sent = [db.send_signal(JobKey("other", name), "go", value), db.send_signal(id, "go", value)]
        with self.assertRaises(ConflictingSignal):
            db.send_signal(id, "go", "second")
        self.assertEqual(self.signals(id), {})
        db.end("commit")
        self.assertEqual(sent, [SentSignal(id, "go", duplicate=False), SentSignal(id, "go", duplicate=True)])
        self.assertEqual(self.signals(id), {"go": f'["ä 100% :id",{2**70}]'})

    def test_signals_are_refused_as_over_http_and_the_transaction_goes_on(self) -> None:
        def handler(payload: Any, ctx: Context) -> None:
            with suppress(SignalTimeout):
                ctx.wait_for_signal("go", timeout=0)
            ctx.sleep("rest", "1d")

        late = self.client.enqueue("work").id
        cancelled, full, kept = (self.client.enqueue("other").id for _ in range(3))
        self.client.cancel(cancelled)
        for n in range(100):
            self.client.send_signal(full, f"signal-{n}")
        self.start(handler)
        wait_until("the wait has timed out", lambda: len(self.client.get(late).raw["steps"]) == 2)
        refusals: list[tuple[str | JobKey, type[JobqError]]] = [
            ("missing", NotFound),
            (JobKey("other", "missing"), NotFound),
            (cancelled, JobFinished),
            (late, SignalTooLate),
            (full, TooManySignals),
        ]
        for job, error in refusals:
            self.assertRaises(error, self.client.send_signal, job, "go")
            self.assertRaises(error, self.client.send_signal, job, "go", connection=self.autocommit())
        for name in self.libraries:
            with self.subTest(name), connect(name, self.database) as db:
                db.send_signal(kept, name)
                for job, error in refusals:
                    self.assertRaises(error, db.send_signal, job, "go")
                db.end("commit")
        self.assertCountEqual(self.signals(kept), self.libraries)

    def test_a_signal_by_key_goes_to_a_replaced_job_only_if_that_waits_for_it(self) -> None:
        holder = self.client.enqueue("work", key="replaced").id
        self.start(lambda _, ctx: ctx.wait_for_signal("go"))
        wait_until("the job waits", lambda: len(self.client.get(holder).raw["steps"]) == 1)
        self.client.enqueue("work", key="replaced", replace=True)
        key = JobKey("work", "replaced")
        for connection in (None, self.autocommit()):
            with self.assertRaisesRegex(WrongState, "neither is waiting for `stop`"):
                self.client.send_signal(key, "stop", connection=connection)
        for name in self.libraries:
            with self.subTest(name), connect(name, self.database) as db:
                self.assertEqual(db.send_signal(key, "go").id, holder)
                self.assertRaisesRegex(WrongState, "neither is waiting for `go`", db.send_signal, key, "go")
                db.end("rollback")

    def test_a_dead_job_gets_signals_unless_another_job_holds_its_key(self) -> None:
        def handler(payload: Any, ctx: Context) -> None:
            raise Fatal("a bad release")

        self.start(handler)
        key = JobKey("work", "dead")
        older, latest = (self.ended(self.client.enqueue("work", key="dead").id).id for _ in range(2))
        self.assertEqual(self.client.send_signal(key, "http").id, latest)
        for name in self.libraries:
            with self.subTest(name), connect(name, self.database) as db:
                self.assertEqual([db.send_signal(job, name).id for job in (older, key)], [older, latest])
                db.end("commit")
        self.assertCountEqual(self.signals(older), self.libraries)
        self.assertCountEqual(self.signals(latest), ["http", *self.libraries])
        holder = self.client.enqueue("work", key="dead", in_="1h").id
        for connection in (None, self.autocommit()):
            self.assertEqual(self.client.send_signal(key, "go", connection=connection).id, holder)

    def test_a_missing_table_is_explained(self) -> None:
        for name in self.libraries:
            with self.subTest(name), connect(name, self.database, table="missing") as db:
                with self.assertRaisesRegex(QueueNotFound, "jobq migrate"):
                    db.enqueue()

    def test_dependencies_and_lasting_keys_hold_when_the_jobs_run(self) -> None:
        db = self.autocommit()
        parent, child = self.client.enqueue_many(
            [
                NewJob("work", "parent", ref="p", key="k", unique_for="1h"),
                NewJob("work", "child", after=["p"], priority=9),
            ],
            connection=db,
        )
        order = []
        self.start(lambda payload: order.append(payload), concurrency=1)
        self.ended(child.id)
        self.assertEqual(order, ["parent", "child"])
        self.assertEqual(self.client.enqueue("work", key="k", connection=db).id, parent.id)

    def test_in_autocommit_mode_a_failed_call_adds_nothing(self) -> None:
        db, tags = self.autocommit(), {"test": "autocommit"}
        with self.assertRaises(NotFound):
            self.client.enqueue("other", tags=tags, after=["missing"], connection=db)
        kept = self.client.enqueue("other", tags=tags, connection=db)
        self.assertEqual(self.tagged("test=autocommit"), [kept.id])

    def test_an_interrupted_call_leaves_no_transaction_open(self) -> None:
        class Cursor(sqlite3.Cursor):
            def execute(self, sql: str, parameters: Any = (), /) -> "Cursor":
                if next(moments) == moment:
                    raise KeyboardInterrupt
                super().execute(sql, parameters)
                if next(moments) == moment:
                    raise KeyboardInterrupt
                return self

        class Connection(sqlite3.Connection):
            def cursor(self, factory: Any = Cursor) -> Any:
                return super().cursor(factory)

        with closing(Connection(self.daemon.directory / "interrupted.db", isolation_level=None)) as db:
            db.executescript("CREATE TABLE jobs (id DEFAULT 'id', type, payload)")
            # Before and after each of the five statements.
            for moment in range(10):
                moments = count()
                with self.assertRaises(KeyboardInterrupt):
                    self.client.enqueue_many([NewJob("other")] * 2, connection=db)
                self.assertFalse(db.in_transaction, moment)

    def test_a_savepoint_takes_back_only_its_own_jobs(self) -> None:
        db, tags = self.autocommit(), {"test": "savepoint"}
        db.execute("BEGIN")
        kept = self.client.enqueue("other", tags=tags, connection=db)
        db.execute("SAVEPOINT mine")
        self.client.enqueue("other", tags=tags, after=[kept.id], connection=db)
        db.execute("ROLLBACK TO mine")
        db.execute("COMMIT")
        self.assertEqual(self.tagged("test=savepoint"), [kept.id])

    def test_what_the_daemon_refuses_is_refused(self) -> None:
        db = self.autocommit()
        cases: list[dict[str, Any]] = [
            {"type": "a b"},
            {"priority": 40_000},
            {"priority": 1.5},
            {"max_attempts": 0},
            {"timeout": 0},
            {"key": ""},
            {"key": 1},
            {"unique_for": 1},
            {"max_wait": 0},
            {"start_within": "1ms"},
            {"at": datetime.now(timezone.utc), "in_": 0},
            {"tags": {"a": 1}},
            {"tags": {"jobq.hook": "x"}},
            {"traceparent": "x"},
        ]
        for options in cases:
            for connection in (None, db):
                with self.subTest(options, connection=connection), self.assertRaises(BadRequest):
                    self.client.enqueue(**{"type": "other", **options}, connection=connection)

    def test_what_needs_the_daemon_or_another_client_is_refused(self) -> None:
        db = self.autocommit()
        with self.assertRaisesRegex(JobqError, "`replace` needs the daemon"):
            self.client.enqueue("other", key="k", replace=True, connection=db)
        with self.assertRaisesRegex(TypeError, "`idempotency_key` needs the daemon"):
            self.client.enqueue("other", idempotency_key="k", connection=db)
        with self.assertRaisesRegex(TypeError, "Cursor: expected a connection"):
            self.client.enqueue("other", connection=db.cursor())
        with self.assertRaisesRegex(TypeError, "need `Client`"):
            asyncio.run(AsyncClient().enqueue("other", connection=db))


class PostgresTest(SqliteTest):
    libraries = POSTGRES

    @classmethod
    def setUpClass(cls) -> None:
        cls.database = cls.enterClassContext(postgres())
        cls.daemon = Daemon(cls.database)
        cls.addClassCleanup(cls.daemon.close)
        cls.client = cls.daemon.client

    def autocommit(self) -> Any:
        return self.enterContext(psycopg.connect(self.database, autocommit=True))

    def connect_async(self) -> Any:
        return psycopg.AsyncConnection.connect(self.database)

    def test_the_documented_grants_are_enough(self) -> None:
        admin = self.autocommit()
        admin.execute("""
            CREATE ROLE app LOGIN;
            GRANT USAGE ON SCHEMA jobq TO app;
            GRANT INSERT (type, payload, priority, max_attempts, timeout_ms, scheduled_at, group_key, unique_key,
              unique_until, start_by, tags, traceparent) ON jobq.jobs TO app;
            GRANT SELECT (id, type, status, unique_key, unique_until) ON jobq.jobs TO app;
        """)
        job = NewJob("other", in_=1, key="role", unique_for=9, start_within=9, tags={"a": "b"}, group="g", timeout=1)
        with connect("psycopg", self.database.replace("postgres@", "app@")) as db:
            first, second = db.enqueue_many(job, job)
            db.end("commit")
            admin.execute("GRANT SELECT (seq) ON jobq.jobs TO app; GRANT INSERT ON jobq.jobs__after TO app")
            child = db.enqueue("other", after=[first.id])
            db.end("commit")
            admin.execute("""
                GRANT SELECT (seq, next_key) ON jobq.jobs TO app;
                GRANT SELECT (seq, name, waits_for, deadline, finished_at) ON jobq.jobs__steps TO app;
                GRANT SELECT (seq, name) ON jobq.jobs__signals TO app;
                GRANT INSERT (seq, name, value) ON jobq.jobs__signals TO app;
            """)
            self.assertEqual([db.send_signal(JobKey("other", "role"), "go").duplicate for _ in range(2)], [False, True])
        self.assertEqual((second.id, self.client.get(child.id).raw["waiting"]), (first.id, "blocked"))

    def test_a_key_that_another_transaction_commits_meanwhile_returns_its_job(self) -> None:
        admin = self.autocommit()
        with ThreadPoolExecutor() as pool, connect("psycopg", self.database) as db:
            first = db.enqueue("other", key="race")
            second = pool.submit(self.client.enqueue, "other", key="race", connection=self.autocommit())
            waiting = "SELECT 1 FROM pg_locks WHERE NOT granted AND locktype = 'transactionid'"
            wait_until("the second call waits", lambda: admin.execute(waiting).fetchone())
            db.end("commit")
            self.assertEqual((second.result().id, second.result().added), (first.id, False))

"""A call that fails in the database never lets a transaction commit with part of its rows missing."""

import asyncio
import sqlite3
import threading
from collections.abc import Awaitable, Callable
from contextlib import closing
from typing import Any

import aiosqlite
import psycopg
from sqlalchemy import NullPool, text
from sqlalchemy.ext.asyncio import create_async_engine

from jobq import AsyncClient, NewJob

from .daemon import WAIT_TIMEOUT, Daemon, DaemonTest
from .libraries import POSTGRES, SQLITE, connect
from .postgres import postgres

ROWS = 30
BATCH = [NewJob("batch", ref="first"), *[NewJob("batch", after=["first"])] * 5]
FAILING_BATCH = [*BATCH, NewJob("failing")]


async def fail_beside_inserts(connection: Any, execute: Callable[[str], Awaitable[object]]) -> None:
    async def add_orders() -> None:
        for number in range(ROWS):
            await execute(f"INSERT INTO orders VALUES ({number})")

    call = AsyncClient().enqueue_many(FAILING_BATCH, connection=connection)
    _, failure = await asyncio.gather(add_orders(), call, return_exceptions=True)
    assert "the trigger has failed" in str(failure), failure


class SqliteTest(DaemonTest):
    libraries = SQLITE
    jobs = "jobs"
    database: str

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.database = str(cls.daemon.directory / "jobq.db")
        with closing(sqlite3.connect(cls.database, WAIT_TIMEOUT)) as db:
            db.executescript("""
                CREATE TABLE orders (number integer);
                CREATE TRIGGER fail BEFORE INSERT ON jobs WHEN new.type = 'failing'
                BEGIN SELECT RAISE(ABORT, 'the trigger has failed'); END;
                CREATE TRIGGER roll_back BEFORE INSERT ON jobs WHEN new.type = 'rolling_back'
                BEGIN SELECT RAISE(ROLLBACK, 'the trigger has failed'); END;
            """)

    def open(self, autocommit: bool) -> Any:
        level: Any = None if autocommit else "DEFERRED"
        db = sqlite3.connect(self.database, WAIT_TIMEOUT, isolation_level=level)
        return self.enterContext(closing(db))

    def open_async(self, autocommit: bool) -> Any:
        return aiosqlite.connect(
            self.database, timeout=WAIT_TIMEOUT, isolation_level=None if autocommit else "DEFERRED"
        )

    def async_urls(self) -> list[str]:
        """For each of SQLAlchemy's asynchronous drivers."""
        return [f"sqlite+aiosqlite:///{self.database}?timeout={WAIT_TIMEOUT}"]

    def take_committed(self) -> tuple[int, int]:
        """Deletes the orders and the jobs of the batch, and returns how many there were."""
        db = self.open(autocommit=True)
        orders = db.execute("DELETE FROM orders").rowcount
        return orders, db.execute(f"DELETE FROM {self.jobs} WHERE type = 'batch'").rowcount

    def test_a_failure_spares_the_rows_of_other_tasks(self) -> None:
        async def run(autocommit: bool) -> None:
            db = await self.open_async(autocommit)
            try:
                await fail_beside_inserts(db, db.execute)
                await db.commit()
            finally:
                await db.close()

        for autocommit in (False, True):
            with self.subTest(autocommit=autocommit):
                asyncio.run(run(autocommit))
                self.assertEqual(self.take_committed(), (ROWS, 0))

    def test_another_task_cannot_commit_half_of_a_call(self) -> None:
        async def run() -> None:
            db = await self.open_async(autocommit=False)

            async def commit_repeatedly() -> None:
                for _ in range(ROWS):
                    await db.execute("SELECT 1")
                    await db.commit()

            try:
                call = AsyncClient().enqueue_many(FAILING_BATCH, connection=db)
                await asyncio.gather(call, commit_repeatedly(), return_exceptions=True)
            finally:
                await db.close()

        asyncio.run(run())
        self.assertEqual(self.take_committed(), (0, 0))

    def test_a_failure_spares_the_rows_of_other_threads(self) -> None:
        inserted = []

        class Cursor(sqlite3.Cursor):
            def execute(self, sql: str, parameters: Any = (), /) -> "Cursor":
                thread = threading.Thread(target=add_order)
                thread.start()
                thread.join()
                return super().execute(sql, parameters)

        class Connection(sqlite3.Connection):
            def cursor(self, factory: Any = Cursor) -> Any:
                return super().cursor(factory)

        def add_order() -> None:
            inserted.append(sqlite3.Cursor(db).execute("INSERT INTO orders VALUES (1)").rowcount)

        with closing(Connection(self.database, WAIT_TIMEOUT, check_same_thread=False)) as db:
            with self.assertRaisesRegex(sqlite3.IntegrityError, "the trigger has failed"):
                self.client.enqueue_many(FAILING_BATCH, connection=db)
            db.commit()
        self.assertEqual(self.take_committed(), (len(inserted), 0))

    def test_a_failure_spares_the_rows_of_other_tasks_of_sqlalchemy(self) -> None:
        async def run(url: str, **options: str) -> None:
            async with create_async_engine(url, poolclass=NullPool, **options).connect() as db:
                await db.execute(text("SELECT 1"))
                await fail_beside_inserts(db, lambda sql: db.execute(text(sql)))
                await db.commit()

        for url in self.async_urls():
            for options in ({}, {"isolation_level": "AUTOCOMMIT"}):
                with self.subTest(url=url, **options):
                    asyncio.run(run(url, **options))
                    self.assertEqual(self.take_committed(), (ROWS, 0))

    def test_a_failed_call_adds_nothing_with_any_library(self) -> None:
        for name in self.libraries:
            with self.subTest(name), connect(name, self.database) as db:
                with self.assertRaisesRegex(Exception, "the trigger has failed"):
                    db.enqueue_many(*FAILING_BATCH)
                db.end("commit")
            self.assertEqual(self.take_committed(), (0, 0))

    def test_the_commit_fails_after_sqlite_has_rolled_back(self) -> None:
        if self.libraries != SQLITE:
            self.skipTest("PostgreSQL keeps a failed transaction open")
        for name in SQLITE:
            with self.subTest(name), connect(name, self.database) as db:
                db.enqueue("batch")
                with self.assertRaisesRegex(Exception, "the trigger has failed"):
                    db.enqueue("rolling_back")
                with self.assertRaisesRegex(Exception, "not authorized|invalid transaction"):
                    db.enqueue("batch")
                    db.end("commit")
                db.end("rollback")
                db.enqueue("batch")
                db.end("commit")
            self.assertEqual(self.take_committed(), (0, 1), name)


class PostgresTest(SqliteTest):
    libraries = POSTGRES
    jobs = "jobq.jobs"

    @classmethod
    def setUpClass(cls) -> None:
        cls.database = cls.enterClassContext(postgres())
        cls.daemon = Daemon(cls.database)
        cls.addClassCleanup(cls.daemon.close)
        cls.client = cls.daemon.client
        with psycopg.connect(cls.database) as db:
            db.execute("""
                CREATE TABLE orders (number integer);
                CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql
                AS $$ BEGIN RAISE 'the trigger has failed'; END $$;
                CREATE TRIGGER fail BEFORE INSERT ON jobq.jobs FOR EACH ROW WHEN (new.type = 'failing')
                EXECUTE FUNCTION fail();
            """)

    def open(self, autocommit: bool) -> Any:
        return self.enterContext(psycopg.connect(self.database, autocommit=autocommit))

    def open_async(self, autocommit: bool) -> Any:
        return psycopg.AsyncConnection.connect(self.database, autocommit=autocommit)

    def async_urls(self) -> list[str]:
        return [self.database.replace(":", f"+{driver}:", 1) for driver in ("asyncpg", "psycopg")]

    def test_a_failure_spares_the_rows_of_other_threads(self) -> None:
        db = self.open(autocommit=False)
        has_inserted = threading.Event()
        is_over = threading.Event()
        inserted = []

        def add_orders() -> None:
            while not is_over.is_set():
                inserted.append(db.execute("INSERT INTO orders VALUES (1)").rowcount)
                has_inserted.set()

        thread = threading.Thread(target=add_orders)
        thread.start()
        try:
            has_inserted.wait(WAIT_TIMEOUT)
            with self.assertRaisesRegex(Exception, "the trigger has failed"):
                self.client.enqueue_many([NewJob("batch")] * 100 + FAILING_BATCH, connection=db)
        finally:
            is_over.set()
            thread.join()
        db.commit()
        self.assertEqual(self.take_committed(), (len(inserted), 0))

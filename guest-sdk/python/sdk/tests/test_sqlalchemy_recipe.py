"""The manual's set-up for SQLAlchemy on SQLite, run as it is printed."""

import asyncio
import re
import sqlite3
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

from sqlalchemy import column, insert, select, table, text
from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import Session

from jobq import AsyncClient, Client, Context, NewJob

from .daemon import WAIT_TIMEOUT, Daemon, DaemonTest

MANUAL = Path(__file__).parents[4] / "docs/guides/transactions.md"

ORDERS = table("orders", column("customer"))
READ = select(ORDERS)
WRITE = insert(ORDERS).values(customer="Ana")


def run_recipe(daemon: Daemon, is_async: bool) -> Any:
    """Returns the engine that the manual sets up."""
    section = MANUAL.read_text().partition("\n## SQLAlchemy\n")[2].partition("\n## ")[0]
    listeners, blocking, asynchronous = re.findall(r"```python\n(.*?)```", section, re.DOTALL)
    code = listeners + (asynchronous if is_async else blocking)
    names: dict[str, Any] = {}
    exec(code.replace("app.db", str(daemon.directory / "jobq.db")), names)
    return names["engine"]


class BlockingRecipe(DaemonTest):
    def setUp(self) -> None:
        self.other = sqlite3.connect(self.daemon.directory / "jobq.db", timeout=WAIT_TIMEOUT, isolation_level=None)
        self.addCleanup(self.other.close)
        self.other.execute("CREATE TABLE IF NOT EXISTS orders (customer TEXT)")
        self.other.execute("INSERT INTO orders VALUES ('Ben'), ('Cy')")
        self.open_session()

    def open_session(self) -> None:
        self.engine = run_recipe(self.daemon, is_async=False)
        self.addCleanup(self.engine.dispose)
        self.session: Any = Session(self.engine)
        self.addCleanup(self.session.close)
        self.producer: Any = Client()

    def resolve(self, value: Any) -> Any:
        return value

    def start_reading_worker(self) -> None:
        def handler(payload: Any, ctx: Context) -> object:
            with Session(self.engine) as session:
                session.execute(READ).all()
                return ctx.step("read", lambda: bool(session.execute(READ).all()))

        self.start(handler)

    def execute(self, statement: object) -> Any:
        return self.resolve(self.session.execute(statement))

    def enqueue(self) -> None:
        self.resolve(self.producer.enqueue("other", connection=self.session))

    def enqueue_many(self) -> None:
        self.resolve(self.producer.enqueue_many([NewJob("other"), NewJob("other")], connection=self.session))

    def count_rows(self) -> int:
        """Counts the committed orders and jobs."""
        return int(self.other.execute("SELECT (SELECT count(*) FROM orders) + count(*) FROM jobs").fetchone()[0])

    def test_a_step_runs_inside_a_session_that_only_reads(self) -> None:
        self.start_reading_worker()
        job = self.ended(self.client.enqueue("work", max_attempts=1).id)
        self.assertEqual((job.status, job.result), ("completed", True), job.error)

    def test_reading_takes_no_write_lock(self) -> None:
        self.other.execute("BEGIN IMMEDIATE")
        for statement in (READ, select(READ.cte()), text("PRAGMA table_info(orders)")):
            self.assertTrue(self.execute(statement).all())

    def test_checkpoints_are_left_to_the_daemon(self) -> None:
        self.assertEqual(self.execute(text("PRAGMA wal_autocheckpoint")).scalar(), 0)
        self.assertEqual(self.execute(text("PRAGMA synchronous")).scalar(), 2)

    def test_jobs_and_writes_commit_or_roll_back_together(self) -> None:
        def read_a_row_that_goes_stale() -> None:
            self.execute(READ).first()
            self.other.execute("UPDATE orders SET customer = customer || '.'")

        def write_in_a_savepoint() -> None:
            savepoint = self.resolve(self.session.begin_nested())
            self.execute(WRITE)
            self.resolve(savepoint.commit())

        write = partial(self.execute, WRITE)
        write_with_a_cte = partial(self.execute, text("with new as (select 1) insert into orders select * from new"))
        cases: dict[str, tuple[list[Callable[[], object]], int]] = {
            "the job first": ([self.enqueue, write], 2),
            "several jobs first": ([self.enqueue_many, write], 3),
            "the write first": ([write, self.enqueue], 2),
            "the job after a read": ([read_a_row_that_goes_stale, self.enqueue, write], 2),
            "the write after a read": ([read_a_row_that_goes_stale, write, self.enqueue], 2),
            "a savepoint first": ([write_in_a_savepoint, self.enqueue], 2),
            "a CTE first": ([write_with_a_cte, self.enqueue], 2),
            "an explicit lock": ([partial(self.execute, text("BEGIN IMMEDIATE")), write, self.enqueue], 2),
        }
        for name, (actions, rows) in cases.items():
            for end, added in ((self.session.rollback, 0), (self.session.commit, rows)):
                with self.subTest(name, end=end.__name__):
                    before = self.count_rows()
                    for action in actions:
                        action()
                    self.assertEqual(self.count_rows(), before)
                    self.resolve(end())
                    self.assertEqual(self.count_rows(), before + added)


class AsyncRecipe(BlockingRecipe):
    def open_session(self) -> None:
        self.loop = asyncio.new_event_loop()
        self.addCleanup(self.loop.close)
        self.engine = run_recipe(self.daemon, is_async=True)
        self.addCleanup(lambda: self.resolve(self.engine.dispose()))
        self.session = AsyncSession(self.engine)
        self.addCleanup(lambda: self.resolve(self.session.close()))
        self.producer = AsyncClient()

    def resolve(self, value: Any) -> Any:
        return self.loop.run_until_complete(value)

    def start_reading_worker(self) -> None:
        async def handler(payload: Any, ctx: Context) -> object:
            async with AsyncSession(self.engine) as session:
                rows = await session.execute(READ)

                async def read() -> bool:
                    return bool(rows.all())

                return await ctx.step("read", read)

        self.start(handler)

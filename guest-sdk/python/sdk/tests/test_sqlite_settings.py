"""The client corrects or refuses a SQLite connection whose settings are unsafe in WAL mode."""

import os
import sqlite3
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from typing import Any
from unittest.mock import patch

import aiosqlite
from django.db import transaction
from sqlalchemy import Connection, text
from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import Session

from jobq import JobqError, NewJob

from .daemon import WAIT_TIMEOUT, DaemonTest
from .libraries import SQLITE, Library, connect

OFF, NORMAL, FULL = 0, 1, 2


def with_sqlite3(db: Library, function: Callable[[sqlite3.Connection], Any]) -> Any:
    """Calls `function` with the connection beneath any library."""
    connection = db.connection
    if isinstance(connection, AsyncSession):
        connection = db.resolve(db.resolve(connection.connection()).get_raw_connection()).driver_connection
    if isinstance(connection, aiosqlite.Connection):
        driver: Any = connection
        return db.resolve(driver._execute(function, driver._conn))
    if isinstance(connection, Session):
        connection = connection.connection()
    if isinstance(connection, Connection):
        return function(connection.connection.dbapi_connection)  # type: ignore[arg-type]
    return function(getattr(connection, "connection", connection))


def pragma(connection: sqlite3.Connection, name: str) -> Any:
    cursor = connection.cursor()
    cursor.row_factory = None
    return cursor.execute(f"PRAGMA {name}").fetchone()[0]


def pretend_version(connection: sqlite3.Connection, version: str) -> None:
    connection.create_function("sqlite_version", 0, lambda: version)


def pretend_build(connection: sqlite3.Connection, wal_default: int, level: int) -> None:
    """Makes the connection look like one of a build with this default for WAL mode."""
    option = f"DEFAULT_WAL_SYNCHRONOUS={wal_default}"
    connection.create_function("sqlite_compileoption_used", 1, lambda name: name == option)
    connection.execute(f"PRAGMA synchronous = {level}")


class SettingsTest(DaemonTest):
    def setUp(self) -> None:
        self.database = str(self.daemon.directory / "jobq.db")

    def open(self) -> sqlite3.Connection:
        return self.enterContext(closing(sqlite3.connect(self.database, WAIT_TIMEOUT, isolation_level=None)))

    @contextmanager
    def expecting_a_sync_of_the_log(self) -> Iterator[None]:
        synced = []
        with patch("os.fsync", lambda file: synced.append(os.fstat(file.fileno()).st_ino)):
            yield
        self.assertEqual(synced, [os.stat(f"{self.database}-wal").st_ino])

    def test_every_call_turns_off_the_checkpoints_of_an_old_version(self) -> None:
        id = self.client.enqueue("other", connection=self.open()).id
        calls: list[Callable[[Library], object]] = [
            lambda db: db.enqueue("other"),
            lambda db: db.enqueue_many(NewJob("other"), NewJob("other")),
            lambda db: db.send_signal(id, "go"),
        ]
        for name in SQLITE:
            for call in calls:
                with self.subTest(name), connect(name, self.database) as db:
                    with_sqlite3(db, lambda raw: pretend_version(raw, "3.40.1"))
                    call(db)
                    self.assertEqual(with_sqlite3(db, lambda raw: pragma(raw, "wal_autocheckpoint")), 0)
                    db.end("rollback")

    def test_a_fixed_version_keeps_its_checkpoints(self) -> None:
        fixed = ["3.44.6", "3.50.7", "3.51.3", "3.53.0", "4.0.0"]
        for version in [*fixed, "3.44.5", "3.45.9", "3.50.6", "3.51.2"]:
            db = self.open()
            pretend_version(db, version)
            self.client.enqueue("other", connection=db)
            self.assertEqual(pragma(db, "wal_autocheckpoint"), 1000 if version in fixed else 0, version)

    def test_a_lowered_level_is_raised_before_a_transaction(self) -> None:
        for name in SQLITE:
            with self.subTest(name), connect(name, self.database) as db:
                with_sqlite3(db, lambda raw: pretend_build(raw, NORMAL, NORMAL))
                with self.expecting_a_sync_of_the_log():
                    db.enqueue("other")
                self.assertEqual(with_sqlite3(db, lambda raw: pragma(raw, "synchronous")), FULL)
                db.end("rollback")

    def test_a_lowered_level_is_refused_in_a_plain_transaction(self) -> None:
        db = self.open()
        pretend_build(db, NORMAL, NORMAL)
        db.execute("BEGIN IMMEDIATE")
        with self.assertRaisesRegex(JobqError, "PRAGMA synchronous = FULL"):
            self.client.enqueue("refused", connection=db)
        db.execute("COMMIT")
        self.assertEqual(db.execute("SELECT id FROM jobs WHERE type = 'refused'").fetchall(), [])

    def test_a_lowered_level_is_raised_when_a_session_commits(self) -> None:
        for name in ["session", "async session+aiosqlite"]:
            with self.subTest(name), connect(name, self.database) as db:
                with_sqlite3(db, lambda raw: pretend_build(raw, NORMAL, NORMAL))
                db.resolve(db.connection.execute(text("BEGIN IMMEDIATE")))
                db.enqueue("other")
                db.enqueue("other")
                with self.expecting_a_sync_of_the_log():
                    db.end("commit")

    def test_a_lowered_level_is_raised_when_django_commits(self) -> None:
        with connect("django", self.database) as db:
            db.connection.set_autocommit(True)
            pretend_build(db.connection.connection, NORMAL, NORMAL)
            self.enterContext(patch("django.db.transaction.get_connection", lambda _: db.connection))
            with self.expecting_a_sync_of_the_log(), transaction.atomic():
                db.enqueue("other")
            self.assertEqual(pragma(db.connection.connection, "synchronous"), FULL)

    def test_the_applications_own_level_stays(self) -> None:
        for wal_default, level in [(NORMAL, OFF), (FULL, NORMAL), (NORMAL, FULL)]:
            db = self.open()
            pretend_build(db, wal_default, level)
            self.client.enqueue("other", connection=db)
            db.execute("BEGIN IMMEDIATE")
            self.client.enqueue("other", connection=db)
            db.execute("COMMIT")
            self.assertEqual(pragma(db, "synchronous"), level)

"""Each database library behind one interface, so that the same tests run on all of them."""

import asyncio
import inspect
import sqlite3
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from typing import Any
from urllib.parse import urlsplit

import aiosqlite
import asyncpg  # type: ignore[import-untyped]
import psycopg
import sqlalchemy
from django.db.utils import ConnectionHandler
from psycopg.rows import dict_row
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

from jobq import AsyncClient, Client, Enqueued, JobKey, NewJob, SentSignal

from . import django_project  # noqa: F401
from .daemon import WAIT_TIMEOUT

SQLITE = ["sqlite3", "django", "sqlalchemy", "session", "async aiosqlite", "async session+aiosqlite"]
POSTGRES = ["psycopg", "django", "sqlalchemy", "session", "async psycopg", "async asyncpg", "async sqlalchemy+asyncpg"]


@dataclass
class Library:
    """A connection that isn't in autocommit mode, and a client that can't reach a daemon."""

    client: Client | AsyncClient
    connection: Any
    resolve: Callable[[Any], Any]
    """Awaits a value if necessary."""

    def enqueue(self, type: str = "work", payload: object = None, **options: Any) -> Enqueued:
        added: Enqueued = self.resolve(self.client.enqueue(type, payload, connection=self.connection, **options))
        return added

    def enqueue_many(self, *jobs: NewJob) -> list[Enqueued]:
        return list(self.resolve(self.client.enqueue_many(jobs, connection=self.connection)))

    def send_signal(self, job: str | JobKey, name: str, value: object = None) -> SentSignal:
        sent: SentSignal = self.resolve(self.client.send_signal(job, name, value, connection=self.connection))
        return sent

    def end(self, how: str) -> None:
        """Ends the transaction with `commit` or `rollback`."""
        if isinstance(self.connection, asyncpg.Connection):
            self.resolve(self.connection.execute(f"{how}; BEGIN"))
        else:
            self.resolve(getattr(self.connection, how)())


@contextmanager
def connect(name: str, database: str, table: str = "jobs") -> Iterator[Library]:
    """`database` is the path of a SQLite file, or a PostgreSQL URL."""
    with ExitStack() as stack:
        loop = stack.enter_context(closing(asyncio.new_event_loop()))

        def resolve(value: Any) -> Any:
            return loop.run_until_complete(value) if inspect.isawaitable(value) else value

        connection = resolve(_open(name, database))
        stack.callback(lambda: resolve(connection.close()))
        if name == "async asyncpg":
            resolve(connection.execute("BEGIN"))
        kind = AsyncClient if name.startswith("async") else Client
        yield Library(kind("http://127.0.0.1:1", table=table), connection, resolve)


def _open(name: str, database: str) -> Any:
    is_postgres = "://" in database
    driver = name.partition("+")[2] or ("psycopg" if is_postgres else "pysqlite")
    url = database.replace(":", f"+{driver}:", 1) if is_postgres else f"sqlite+{driver}:///{database}?timeout=600"
    match name.partition("+")[0]:
        case "sqlite3":
            connection = sqlite3.connect(database, timeout=WAIT_TIMEOUT)
            connection.row_factory = lambda cursor, row: {"row": row}
            return connection
        case "psycopg":
            return psycopg.connect(database, row_factory=dict_row)
        case "django":
            return _django(database)
        case "sqlalchemy":
            return sqlalchemy.create_engine(url, poolclass=sqlalchemy.NullPool).connect()
        case "session":
            return Session(sqlalchemy.create_engine(url, poolclass=sqlalchemy.NullPool))
        case "async aiosqlite":
            return aiosqlite.connect(database, timeout=WAIT_TIMEOUT)
        case "async psycopg":
            return psycopg.AsyncConnection.connect(database, row_factory=dict_row)
        case "async asyncpg":
            return asyncpg.connect(database)
        case "async sqlalchemy":
            return create_async_engine(url, poolclass=sqlalchemy.NullPool).connect()
        case _:
            return AsyncSession(create_async_engine(url, poolclass=sqlalchemy.NullPool))


def _django(database: str) -> Any:
    url = urlsplit(database)
    settings: dict[str, Any] = (
        {"ENGINE": "django.db.backends.postgresql", "NAME": url.path[1:], "USER": url.username}
        | {"HOST": url.hostname, "PORT": url.port}
        if url.scheme
        else {"ENGINE": "django.db.backends.sqlite3", "NAME": database, "OPTIONS": {"timeout": WAIT_TIMEOUT}}
    )
    connection = ConnectionHandler({"default": settings})["default"]
    connection.set_autocommit(False)
    return connection

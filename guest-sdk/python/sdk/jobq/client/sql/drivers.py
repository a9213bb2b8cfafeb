"""Runs the statements with each supported database library. None of them is a dependency of this package."""

import asyncio
import re
import threading
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any, TypeVar, cast
from weakref import WeakValueDictionary

from . import after_commit, driver_lock, sqlite
from .statements import Dialect, Rows, Script, Statements, Table

T = TypeVar("T")

Write = Callable[[Statements], Script[T]]
Execute = Callable[[str, dict[str, Any]], Rows]

_PLACEHOLDER = re.compile(r"(?<=[ (]):(\w+)")

# By the id of a connection. If two calls interleaved their statements, one could undo the other's rows.
_task_locks: WeakValueDictionary[int, asyncio.Lock] = WeakValueDictionary()
_thread_locks: WeakValueDictionary[int, Any] = WeakValueDictionary()


def run(connection: Any, table: Table, write: Write[T]) -> T:
    classes = _classes(connection)
    if "sqlite3.Connection" in classes:
        # With `check_same_thread=False`, nothing keeps the application's other threads off the connection.
        statements = Statements("sqlite", table, is_shared=True)
        with _thread_locks.setdefault(id(connection), threading.RLock()):
            return _run_on_sqlite(connection, partial(sqlite.execute, connection), statements, write)
    if "psycopg.Connection" in classes:
        with driver_lock.holding(connection, "lock"):
            return _run_blocking(write(Statements("postgresql", table)), partial(_psycopg, connection))
    if classes & {"django.BaseDatabaseWrapper", "django.ConnectionProxy"}:
        return _run_with_django(connection, table, write)
    if "sqlalchemy.scoped_session" in classes:
        return run(connection(), table, write)
    if "sqlalchemy.Session" in classes:
        return _run_with_sqlalchemy(connection.connection(), connection, table, write)
    if "sqlalchemy.Connection" in classes:
        return _run_with_sqlalchemy(connection, None, table, write)
    raise TypeError(
        f"`connection` is a {_name(connection)}: expected a connection of sqlite3, psycopg 3 or Django, "
        "or a SQLAlchemy Connection or Session. Asynchronous connections need `AsyncClient`"
    )


async def run_async(connection: Any, table: Table, write: Write[T]) -> T:
    """A cancellation takes effect after the last statement, so that the call writes all of its rows."""
    if "sqlalchemy.async_scoped_session" in _classes(connection):
        # Its scope is usually the current task.
        connection = connection()
    async with _task_locks.setdefault(id(connection), asyncio.Lock()):
        return await _outlasting_cancellation(asyncio.create_task(_run_async(connection, table, write)))


async def _run_async(connection: Any, table: Table, write: Write[T]) -> T:
    classes = _classes(connection)
    if "aiosqlite.Connection" in classes:
        statements = Statements("sqlite", table)
        return await _on_thread_of(
            connection, lambda raw: _run_on_sqlite(raw, partial(sqlite.execute, raw), statements, write)
        )
    if "psycopg.AsyncConnection" in classes:
        async with driver_lock.holding_async(connection, "lock"):
            return await _run_script(write(Statements("postgresql", table)), partial(_psycopg_async, connection))
    if classes & {"asyncpg.Connection", "asyncpg.PoolConnectionProxy"}:
        # asyncpg refuses another task's statement while one is running, and the next one starts without a pause.
        return await _run_script(write(Statements("postgresql", table)), partial(_asyncpg, connection))
    if classes & {"sqlalchemy.AsyncSession", "sqlalchemy.AsyncConnection"}:
        return cast(T, await connection.run_sync(run, table, write))
    raise TypeError(
        f"`connection` is a {_name(connection)}: expected an asynchronous connection of aiosqlite, psycopg 3 or "
        "asyncpg, or a SQLAlchemy AsyncConnection or AsyncSession. Blocking connections, like Django's, need `Client`"
    )


def _run_on_sqlite(
    raw: Any, execute: Execute, statements: Statements, write: Write[T], later: sqlite.AfterCommit | None = None
) -> T:
    """`raw` is the sqlite3 connection beneath `execute`."""
    sqlite.check(raw, lambda: _run_blocking(statements.lock(), execute), later)
    with sqlite.guarding_transaction(raw, statements, sqlite.abort_transaction):
        return _run_blocking(write(statements), execute)


def _run_with_django(connection: Any, table: Table, write: Write[T]) -> T:
    statements = Statements(_dialect(connection.vendor), table)
    execute = partial(_django, connection)
    if connection.vendor != "sqlite":
        return _run_blocking(write(statements), execute)
    connection.validate_thread_sharing()
    connection.ensure_connection()
    return _run_on_sqlite(connection.connection, execute, statements, write, after_commit.of_django(connection))


def _run_with_sqlalchemy(connection: Any, session: Any, table: Table, write: Write[T]) -> T:
    """Also takes the blocking side of an asynchronous connection, inside `run_sync`. `session` may be `None`."""
    execute = partial(_sqlalchemy, connection)
    if _dialect(connection.dialect.name) == "postgresql":
        call = partial(_run_blocking, write(Statements("postgresql", table)), execute)
        return _excluding_other_tasks(connection, call) if connection.dialect.is_async else call()

    statements = Statements("sqlite", table)
    dbapi = connection.connection.dbapi_connection
    is_async = connection.dialect.is_async
    is_closed = False

    def with_raw(function: Callable[[Any], Any]) -> Any:
        return dbapi.run_async(lambda driver: _on_thread_of(driver, function)) if is_async else function(dbapi)

    def check(raw: Any) -> None:
        later = None if session is None else after_commit.of_session(session, with_raw)
        sqlite.check(raw, lambda: _run_blocking(statements.lock(), partial(sqlite.execute, raw)), later)

    def close(raw: Any) -> None:
        """SQLAlchemy doesn't roll back after a failed commit, so it couldn't leave an aborted transaction."""
        nonlocal is_closed
        raw.close()
        is_closed = True

    def run_script(raw: Any) -> T:
        with sqlite.guarding_transaction(raw, statements, close):
            return _run_blocking(write(statements), partial(sqlite.execute, raw) if is_async else execute)

    with_raw(check)
    if is_async:
        # The script bypasses SQLAlchemy, which commits only if it has seen a statement.
        _run_blocking(statements.lock(), execute)
    try:
        return cast(T, with_raw(run_script))
    finally:
        if is_closed:
            connection.invalidate()


def _excluding_other_tasks(connection: Any, call: Callable[[], T]) -> T:
    """Takes the blocking side of an asynchronous SQLAlchemy connection to PostgreSQL."""
    from sqlalchemy.util import greenlet_spawn

    adapter = connection.connection.dbapi_connection

    async def call_with_lock(driver: Any) -> T:
        is_psycopg = "psycopg.AsyncConnection" in _classes(driver)
        owner, attribute = (driver, "lock") if is_psycopg else (adapter, "_execute_mutex")
        async with driver_lock.holding_async(owner, attribute):
            return await greenlet_spawn(call)

    return cast(T, adapter.run_async(call_with_lock))


async def _on_thread_of(connection: Any, function: Callable[[Any], T]) -> T:
    """Calls `function` with the sqlite3 connection of an aiosqlite connection, while other tasks' statements wait.

    aiosqlite has no public method for this.
    """
    return cast(T, await connection._execute(function, connection._conn))


def _run_blocking(script: Script[T], execute: Execute) -> T:
    try:
        statement = next(script)
        while True:
            try:
                rows = execute(*statement)
            except BaseException as error:
                statement = script.throw(error)
            else:
                statement = script.send(rows)
    except StopIteration as end:
        return cast(T, end.value)


async def _run_script(script: Script[T], execute: Callable[[str, dict[str, Any]], Awaitable[Rows]]) -> T:
    try:
        statement = next(script)
        while True:
            try:
                rows = await execute(*statement)
            except BaseException as error:
                statement = script.throw(error)
            else:
                statement = script.send(rows)
    except StopIteration as end:
        return cast(T, end.value)


async def _outlasting_cancellation(task: asyncio.Task[T]) -> T:
    """Returns the result of `task`. If the caller is cancelled, raises that once the task has ended."""
    cancellation = None
    while not task.done():
        try:
            await asyncio.wait([task])
        except asyncio.CancelledError as error:
            cancellation = error
    if cancellation is None or task.cancelled():
        return task.result()
    raise cancellation from task.exception()


def _classes(connection: object) -> set[str]:
    """Returns its class and base classes, each as `package.Class`."""
    return {f"{kind.__module__.partition('.')[0]}.{kind.__name__}" for kind in type(connection).__mro__}


def _name(connection: object) -> str:
    return f"{type(connection).__module__}.{type(connection).__qualname__}"


def _dialect(name: str) -> Dialect:
    if name not in ("sqlite", "postgresql"):
        raise TypeError(f"`connection` is to a {name} database: a queue can only be in SQLite or PostgreSQL")
    return "sqlite" if name == "sqlite" else "postgresql"


def _pyformat(sql: str, values: dict[str, Any]) -> tuple[str, dict[str, Any] | None]:
    return _PLACEHOLDER.sub(r"%(\1)s", sql), _used(sql, values) or None


def _used(sql: str, values: dict[str, Any]) -> dict[str, Any]:
    return {name: values[name] for name in _PLACEHOLDER.findall(sql)}


def _psycopg(connection: Any, sql: str, values: dict[str, Any]) -> Rows:
    with connection.cursor(row_factory=lambda _: tuple) as cursor:
        cursor.execute(*_pyformat(sql, values))
        return cursor.fetchall() if _returns_rows(sql) else []


async def _psycopg_async(connection: Any, sql: str, values: dict[str, Any]) -> Rows:
    async with connection.cursor(row_factory=lambda _: tuple) as cursor:
        await cursor.execute(*_pyformat(sql, values))
        return await cursor.fetchall() if _returns_rows(sql) else []


async def _asyncpg(connection: Any, sql: str, values: dict[str, Any]) -> Rows:
    used = _used(sql, values)
    numbered = _PLACEHOLDER.sub(lambda match: f"${list(used).index(match[1]) + 1}", sql)
    return list(await connection.fetch(numbered, *used.values()))


def _django(connection: Any, sql: str, values: dict[str, Any]) -> Rows:
    with connection.cursor() as cursor:
        cursor.execute(*_pyformat(sql, values))
        return cursor.fetchall() if _returns_rows(sql) else []


def _sqlalchemy(connection: Any, sql: str, values: dict[str, Any]) -> Rows:
    from sqlalchemy import text

    result = connection.execute(text(sql), _used(sql, values))
    return result.all() if _returns_rows(sql) else []


def _returns_rows(sql: str) -> bool:
    # The cursor can't tell yet in psycopg's pipeline mode.
    return sql.startswith("SELECT") or " RETURNING " in sql

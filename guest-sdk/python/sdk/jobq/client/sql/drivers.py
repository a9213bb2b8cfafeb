"""Runs the statements with each supported database library. None of them is a dependency of this package."""

import asyncio
import re
from collections.abc import Awaitable, Callable
from contextlib import closing
from functools import partial
from typing import Any, TypeVar, cast
from weakref import WeakValueDictionary

from .statements import Dialect, Rows, Script, Statements, Table

T = TypeVar("T")

_PLACEHOLDER = re.compile(r"(?<=[ (]):(\w+)")

# By the id of a connection. If two tasks interleaved their statements, one could roll back the other's rows.
_locks: WeakValueDictionary[int, asyncio.Lock] = WeakValueDictionary()


def run(connection: Any, table: Table, write: Callable[[Statements], Script[T]]) -> T:
    dialect, execute = _driver(connection)
    script = write(Statements(dialect, table))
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


async def run_async(connection: Any, table: Table, write: Callable[[Statements], Script[T]]) -> T:
    """A cancellation takes effect after the last statement. Rolling back would undo other tasks' statements too."""
    async with _locks.setdefault(id(connection), asyncio.Lock()):
        dialect, execute = await _async_driver(connection)
        script = write(Statements(dialect, table))
        return await _outlasting_cancellation(asyncio.create_task(_run_script(script, execute)))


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


def _driver(connection: Any) -> tuple[Dialect, Callable[[str, dict[str, Any]], Rows]]:
    classes = _classes(connection)
    if "sqlite3.Connection" in classes:
        return "sqlite", partial(_sqlite3, connection)
    if "psycopg.Connection" in classes:
        return "postgresql", partial(_psycopg, connection)
    if classes & {"django.BaseDatabaseWrapper", "django.ConnectionProxy"}:
        return _dialect(connection.vendor), partial(_django, connection)
    if classes & {"sqlalchemy.Session", "sqlalchemy.scoped_session"}:
        return _driver(connection.connection())
    if "sqlalchemy.Connection" in classes:
        return _dialect(connection.dialect.name), partial(_sqlalchemy, connection)
    raise TypeError(
        f"`connection` is a {_name(connection)}: expected a connection of sqlite3, psycopg 3 or Django, "
        "or a SQLAlchemy Connection or Session. Asynchronous connections need `AsyncClient`"
    )


async def _async_driver(connection: Any) -> tuple[Dialect, Callable[[str, dict[str, Any]], Awaitable[Rows]]]:
    classes = _classes(connection)
    if "aiosqlite.Connection" in classes:
        return "sqlite", partial(_aiosqlite, connection)
    if "psycopg.AsyncConnection" in classes:
        return "postgresql", partial(_psycopg_async, connection)
    if classes & {"asyncpg.Connection", "asyncpg.PoolConnectionProxy"}:
        return "postgresql", partial(_asyncpg, connection)
    if classes & {"sqlalchemy.AsyncSession", "sqlalchemy.async_scoped_session"}:
        return await _async_driver(await connection.connection())
    if "sqlalchemy.AsyncConnection" in classes:
        return _dialect(connection.dialect.name), partial(connection.run_sync, _sqlalchemy)
    raise TypeError(
        f"`connection` is a {_name(connection)}: expected an asynchronous connection of aiosqlite, psycopg 3 or "
        "asyncpg, or a SQLAlchemy AsyncConnection or AsyncSession. Blocking connections, like Django's, need `Client`"
    )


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


def _sqlite3(connection: Any, sql: str, values: dict[str, Any]) -> Rows:
    with closing(connection.cursor()) as cursor:
        cursor.row_factory = None
        return list(cursor.execute(sql, values))


async def _aiosqlite(connection: Any, sql: str, values: dict[str, Any]) -> Rows:
    async with connection.cursor() as cursor:
        cursor.row_factory = None
        await cursor.execute(sql, values)
        return list(await cursor.fetchall())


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

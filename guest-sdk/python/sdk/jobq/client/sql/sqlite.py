"""What the client does with a connection of the sqlite3 module, which every supported library for SQLite is built on.

The daemon puts the application's database in WAL mode, in which two defaults of SQLite are unsafe.
"""

import os
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from typing import TYPE_CHECKING, Any

from ...errors import ApiError, JobqError
from .statements import Rows, Statements

if TYPE_CHECKING:
    # A Python that only uses PostgreSQL may lack this module.
    from sqlite3 import Connection

Correction = Callable[["Connection"], None]
AfterCommit = Callable[[Correction], None]
"""Applies a correction to the connection once its transaction has committed."""

# By minor version, the first release without https://sqlite.org/wal.html#walresetbug.
_FIRST_FIXED_PATCH = {44: 6, 50: 7, 51: 3}

_SYNCHRONOUS_NORMAL = 1


def execute(connection: "Connection", sql: str, values: dict[str, Any]) -> Rows:
    with closing(connection.cursor()) as cursor:
        cursor.row_factory = None
        return list(cursor.execute(sql, values))


def check(connection: "Connection", lock: Callable[[], None], after_commit: AfterCommit | None) -> None:
    """Corrects the connection's settings, or else raises `JobqError`. `lock` takes the write lock.

    Every call checks, because a connection has no weak references by which to remember it.
    """
    # This doesn't read the database, so a transaction can still wait for the write lock.
    build = "SELECT sqlite_version(), sqlite_compileoption_used('DEFAULT_WAL_SYNCHRONOUS=1')"
    [(version, defaults_to_normal)] = execute(connection, build, {})
    # Setting the pragma would remove the application's own WAL hook, with which it reads as 0.
    if _has_wal_reset_bug(version) and _pragma(connection, "wal_autocheckpoint") != 0:
        execute(connection, "PRAGMA wal_autocheckpoint = 0", {})
    if defaults_to_normal:
        _check_synchronous(connection, lock, after_commit)


def _has_wal_reset_bug(version: str) -> bool:
    """Whether a checkpoint of this version can corrupt the database if another process writes."""
    major, minor, patch = map(int, version.split(".")[:3])
    if (major, minor) > (3, 51):
        return False
    return minor not in _FIRST_FIXED_PATCH or patch < _FIRST_FIXED_PATCH[minor]


def _check_synchronous(connection: "Connection", lock: Callable[[], None], after_commit: AfterCommit | None) -> None:
    # A connection notices WAL mode only when it uses the database.
    if connection.in_transaction:
        lock()
    else:
        execute(connection, "SELECT 1 FROM sqlite_schema LIMIT 1", {})
    if not _skips_syncs(connection):
        return
    if not connection.in_transaction:
        _restore_syncs(connection)
    elif after_commit:
        after_commit(_restore_syncs)
    else:
        raise JobqError(
            "in WAL mode, this build of SQLite doesn't sync commits, so a power failure could undo them: "
            'add `connection.execute("PRAGMA synchronous = FULL")` where you open each connection'
        )


def _skips_syncs(connection: "Connection") -> bool:
    return _pragma(connection, "synchronous") == _SYNCHRONOUS_NORMAL and _pragma(connection, "journal_mode") == "wal"


def _restore_syncs(connection: "Connection") -> None:
    """Makes earlier and later commits durable. SQLite can't change the level inside a transaction."""
    if connection.in_transaction or not _skips_syncs(connection):
        return
    execute(connection, "PRAGMA synchronous = FULL", {})
    [(_, _, path), *_] = execute(connection, "PRAGMA database_list", {})
    # Closing a file drops the process's locks on it. SQLite locks the database and the -shm file, but not the log.
    with open(f"{path}-wal", "r+b") as log:
        os.fsync(log)


def _pragma(connection: "Connection", name: str) -> object:
    return execute(connection, f"PRAGMA {name}", {})[0][0]


@contextmanager
def guarding_transaction(connection: "Connection", statements: Statements, abort: Correction) -> Iterator[None]:
    """Calls `abort` if an error leaves the caller's transaction with part of its rows. That must make its commit fail.

    Some errors, such as a full disk, can roll back the transaction. Later statements would be committed without it.
    """
    was_in_transaction = connection.in_transaction
    try:
        yield
    except ApiError:
        raise
    except BaseException as error:
        # If the connection is unusable, nothing can commit, and the first error says why.
        with suppress(connection.Error):
            if was_in_transaction and (statements.is_half_done or not connection.in_transaction):
                abort(connection)
                error.add_note("jobq: the transaction has lost rows, so roll it back. Its commit is not authorized")
            elif statements.is_half_done:
                execute(connection, "ROLLBACK", {})
        raise


def abort_transaction(connection: "Connection") -> None:
    """Leaves the connection in a transaction that can only be rolled back. An authorizer enforces that."""
    from sqlite3 import SQLITE_DENY, SQLITE_OK, SQLITE_TRANSACTION

    is_aborted = True

    def authorize(action: int, statement: str | None, *_: object) -> int:
        nonlocal is_aborted
        if action == SQLITE_TRANSACTION and statement == "ROLLBACK":
            is_aborted = False
        is_commit = action == SQLITE_TRANSACTION and statement == "COMMIT"
        return SQLITE_DENY if is_commit and is_aborted else SQLITE_OK

    connection.set_authorizer(authorize)
    if not connection.in_transaction:
        execute(connection, "BEGIN", {})

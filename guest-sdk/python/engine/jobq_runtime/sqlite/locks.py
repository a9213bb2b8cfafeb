"""Keeps SQLite from using a database that another program may have open.

WASI has no file locks. SQLite makes up for that with a directory named `DATABASE.lock`, which other programs ignore and
which an interrupted attempt leaves behind. That is safe only in /tmp. Elsewhere, the handler has to turn locking off,
with SQLite's own URI parameter, and thereby declares that no other program uses the file. Jobs take turns.
"""

import errno
import logging
import os
import sqlite3
import sys
import urllib.parse

from ..files import archive, overlay, permissions

NO_LOCKS = (
    "{0} can't be locked, because locking is not available in the sandbox, so other programs could lose their writes. "
    'If only jobs use the file, open "file:{0}?nolock=1" with uri=True. '
    "Otherwise, use a database server"
)

NO_WAL = (
    "{0} is in WAL mode, which is not available in the sandbox. If no other program needs that mode, run "
    "`PRAGMA journal_mode = DELETE` outside the sandbox"
)

# The first bytes of a database, and the offset of the byte that is 2 in WAL mode: https://sqlite.org/fileformat.html
MAGIC = b"SQLite format 3\0"
WRITE_VERSION = 18

TRUE = {"1", "on", "true", "yes"}


def check(database: str, is_uri: bool) -> str | None:
    """Raises OperationalError if the database can't be used safely. Returns the URI to open if it is an embedded file."""
    path, parameters = parse(database, is_uri)
    if path in ("", ":memory:") or parameters.get("mode") == "memory" or parameters.get("vfs") == "memdb":
        return None

    if is_in_wal_mode(path):
        raise sqlite3.OperationalError(NO_WAL.format(path))
    if location := overlay.locate(path):
        if not archive.is_file(location):
            raise sqlite3.OperationalError(f"unable to open database file {path}: {overlay.READ_ONLY}")
        return f"file:{urllib.parse.quote(location)}?immutable=1"
    if not (permissions.is_private(path) or is_unlocked(parameters)):
        raise sqlite3.OperationalError(NO_LOCKS.format(os.path.realpath(path)))
    return None


def parse(database: str, is_uri: bool) -> tuple[str, dict[str, str]]:
    if not (is_uri and database.startswith("file:")):
        return database, {}
    uri = urllib.parse.urlsplit(database)
    return urllib.parse.unquote(uri.path), dict(urllib.parse.parse_qsl(uri.query))


def is_unlocked(parameters: dict[str, str]) -> bool:
    switches = (parameters.get(name, "").lower() for name in ("nolock", "immutable"))
    return not TRUE.isdisjoint(switches) or parameters.get("vfs") == "unix-none"


def is_in_wal_mode(path: str) -> bool:
    try:
        with open(path, "rb") as file:
            header = file.read(WRITE_VERSION + 1)
    except OSError:
        return False
    return header.startswith(MAGIC) and header[WRITE_VERSION:] == b"\2"


def check_mkdir(path: bytes) -> int:
    """Returns an error number if SQLite is taking a lock that `check` hasn't seen coming, as after ATTACH."""
    is_from_python = sys._getframe(1).f_globals is vars(overlay)
    if is_from_python or not path.endswith(b".lock") or permissions.is_private(path):
        return 0
    # SQLite's own error says only "access permission denied".
    logging.getLogger("handler").error(NO_LOCKS.format(os.fsdecode(path).removesuffix(".lock")))
    return errno.EPERM

"""Replaces `sqlite3.Connection`, so that every connection is checked and gets the corrected SQL functions."""

import _sqlite3
import functools
import os

import _libc_hooks

from ..files import overlay
from . import dates, locks

# The positions of `factory` and `uri` among the arguments that follow the database.
FACTORY_POSITION = 4
URI_POSITION = 6

sqlite_connect = _sqlite3.connect


class Connection(_sqlite3.Connection):
    __module__ = "sqlite3"

    def __init__(self, database, *args, **options) -> None:
        is_uri = args[URI_POSITION] if len(args) > URI_POSITION else options.get("uri", False)
        if embedded := locks.check(os.fsdecode(database), is_uri):
            database = embedded
            options["uri"] = True
        super().__init__(database, *args, **options)
        dates.replace_functions(self)
        # The originals give the same sequence in every attempt, because this SQLite has no source of randomness.
        self.create_function("random", 0, random)
        self.create_function("randomblob", 1, random_blob)


def random() -> int:
    return int.from_bytes(os.urandom(8), signed=True)


def random_blob(size: object) -> bytes:
    return os.urandom(max(int(size or 0), 1))


@functools.wraps(sqlite_connect)
def connect(database, *args, **options):
    if len(args) <= FACTORY_POSITION:
        options.setdefault("factory", Connection)
    return sqlite_connect(database, *args, **options)


def install() -> None:
    overlay.replace(sqlite_connect, staticmethod(connect))
    overlay.replace(_sqlite3.Connection, Connection)
    _libc_hooks.callbacks["check_mkdir"] = locks.check_mkdir

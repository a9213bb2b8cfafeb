"""The environment variables of a script."""

import os
import tempfile
from collections.abc import Callable

from wit_world.imports import environment

from . import local_time

# The host sets this variable for some attempts only.
TRACE_VARIABLE = "TRACEPARENT"

# What top-level code reads in place of a secret. The result of such code is always discarded.
PLACEHOLDER = "unknown"

# The variables whose values were known when the script was loaded. Top-level code may have changed them since.
known: set[str] = set()


class Storage(dict):
    """The dict behind `os.environ`. Its class changes while it is watched, because `os.environb` shares it."""


class WatchedStorage(Storage):
    on_read: Callable[[str], None]
    on_write: Callable[[str], None]

    def __getitem__(self, key: bytes) -> bytes:
        self.on_read(os.fsdecode(key))
        return super().__getitem__(key)

    def __setitem__(self, key: bytes, value: bytes) -> None:
        self.on_write(os.fsdecode(key))
        super().__setitem__(key, value)

    def __delitem__(self, key: bytes) -> None:
        self.on_write(os.fsdecode(key))
        super().__delitem__(key)


def watch(on_read: Callable[[str], None], on_write: Callable[[str], None]) -> None:
    """Calls these functions with the name of each variable that is used, until `stop_watching`."""
    storage = os.environ._data
    storage.__class__ = WatchedStorage
    storage.on_read = on_read
    storage.on_write = on_write


def stop_watching() -> None:
    storage = os.environ._data
    storage.__class__ = Storage
    vars(storage).clear()


def reset() -> None:
    """Leaves the variables that every attempt has, unless jobq.toml overrides them."""
    known.clear()
    os.environ.clear()
    os.environ["HOME"] = "/tmp"
    # Otherwise, `gettempdir` would write a file to find out.
    tempfile.tempdir = "/tmp"
    local_time.tzset()


def prepare(variables: dict[str, str | None]) -> None:
    """Sets the variables for loading a script. None stands for the value of a secret."""
    known.update(name for name, value in variables.items() if value is not None)
    for name, value in variables.items():
        if value is None:
            os.environ[name] = PLACEHOLDER
        else:
            set_variable(name, value)


def complete() -> None:
    """Sets the variables that only an attempt knows."""
    for name, value in environment.get_environment():
        if name not in known:
            set_variable(name, value)


def renew_trace() -> None:
    """Replaces the only variable that differs between the attempts of one instance."""
    value = dict(environment.get_environment()).get(TRACE_VARIABLE)
    if value is None:
        os.environ.pop(TRACE_VARIABLE, None)
    else:
        os.environ[TRACE_VARIABLE] = value


def set_variable(name: str, value: str) -> None:
    """Also updates what a new process would derive from the variable."""
    os.environ[name] = value
    if name == "TZ":
        local_time.tzset()
    if name in ("TMPDIR", "TEMP", "TMP"):
        tempfile.tempdir = None


def install() -> None:
    os.environ._data = os.environb._data = Storage(os.environ._data)
    reset()

"""Tells the build which module is being imported, and what it does that could differ in an attempt.

The events are `enter` and `leave` for each module, and `use` for a resource. The build sees clocks, random bytes and
output by itself, because they are calls to the host.
"""

import contextlib
import errno
import importlib
import json
import os
import sys
import traceback
from collections.abc import Iterator
from importlib import _bootstrap

from wit_world.imports import context

from .. import attempt
from ..files import archive, overlay
from . import assumptions, generators, native


def emit(*event: object) -> None:
    # The build implements this function of the contract as its channel for events.
    context.progress(0, json.dumps(event))


class Environment(dict):
    """The storage behind `os.environ`. Its class changes while recording, because copies of `os.environ` share it."""


class RecordingEnvironment(Environment):
    def __getitem__(self, key: bytes) -> bytes:
        self._record(key)
        return super().__getitem__(key)

    def __setitem__(self, key: bytes, value: bytes) -> None:
        self._record(key)
        super().__setitem__(key, value)

    def __len__(self) -> int:
        self._record_listing()
        return super().__len__()

    def __iter__(self) -> Iterator[bytes]:
        self._record_listing()
        return super().__iter__()

    def items(self) -> list[tuple[bytes, bytes]]:
        return [(key, self[key]) for key in self]

    def _record_listing(self) -> None:
        assumptions.variable_count = super().__len__()
        emit("use", "the environment")

    def _record(self, key: bytes) -> None:
        value = self.get(key)
        assumptions.variables.setdefault(os.fsdecode(key), None if value is None else os.fsdecode(value))
        emit("use", "the environment")


def treat_as_missing(path) -> None:
    """Libraries probe for configuration files. Whatever else reaches the host's files ends the guest."""
    if not isinstance(path, int) and (name := os.path.abspath(os.fsdecode(path))) not in ("/", "/tmp"):
        assumptions.missing_paths.add(name)
        emit("use", "files")
        raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), name)


def origin_of(spec) -> str:
    path = spec.origin or next(iter(spec.submodule_search_locations or ()), "")
    if path.startswith(archive.DEPENDENCIES):
        return "dependency"
    return "project" if path.startswith(archive.PROJECT) and not spec.name.startswith("jobq.") else "standard"


@contextlib.contextmanager
def recording() -> Iterator[None]:
    load = _bootstrap._load_unlocked

    def check_random() -> None:
        if were_generators_used():
            emit("use", "random numbers")

    def load_and_record(spec):
        check_random()
        emit("enter", spec.name, origin_of(spec))
        try:
            return load(spec)
        finally:
            check_random()
            emit("leave")

    variables = os.environ._data = os.environb._data = RecordingEnvironment(os.environ._data)
    _bootstrap._load_unlocked, overlay.before_host_read = load_and_record, treat_as_missing
    try:
        with generators.watching() as were_generators_used:
            yield
    finally:
        _bootstrap._load_unlocked, overlay.before_host_read = load, None
        variables.__class__ = Environment


def import_handler() -> dict | None:
    """Describes the error, if there is one."""
    try:
        with recording():
            attempt.preloaded = attempt.Handler()
    except BaseException as error:
        return {"text": explain(error), "is_in_the_code": isinstance(error, ImportError | SyntaxError)}
    return None


def import_modules(names: list[str]) -> None:
    """Imports what can be imported. The rest is left to the attempt, where it succeeds or raises."""
    with recording():
        for name in names:
            with contextlib.suppress(Exception):
                importlib.import_module(name)


def explain(error: BaseException) -> str:
    if needed := native.cause_of(error):
        return str(needed)
    frames = traceback.extract_tb(error.__traceback__)
    own = [frame for frame in frames if not frame.filename.startswith(("<frozen", f"{archive.PROJECT}/jobq/"))]
    text = "importing handler.py failed:\n"
    text += "".join(traceback.format_list(own) + traceback.format_exception_only(error))
    if isinstance(error, ModuleNotFoundError) and error.name:
        if error.name.partition(".")[0] in sys.stdlib_module_names:
            text += f"CPython has no module {error.name} in WebAssembly. {native.REMEDY}"
        else:
            text += "If it belongs to a package from PyPI, add that to `dependencies` in pyproject.toml."
    return text.replace(f"{archive.PROJECT}/", "").rstrip()


def find_native_import() -> str | None:
    with recording():
        return native.find_required()

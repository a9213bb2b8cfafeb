"""Saves what a handler has written to files that it didn't close, as CPython does when it exits."""

import contextlib
import gc
import sys
from types import AsyncGeneratorType, CoroutineType, GeneratorType
from typing import Any

from .archive import PROJECT
from .overlay import written_files


def flush() -> bool:
    """Returns whether any file is open."""
    if not written_files:
        return False
    is_any_open = False
    for file in list(written_files):
        # Raised if the file is closed or detached.
        with contextlib.suppress(ValueError):
            file.flush()
            is_any_open = True
    return is_any_open


def finalize() -> None:
    """Releases the globals of the project, so that a GzipFile or ZipFile writes its trailer, and flushes the rest."""
    if not flush():
        return
    for module in list(sys.modules.values()):
        if (getattr(module, "__file__", None) or "").startswith(PROJECT):
            # In reverse, because an object's `__del__` may need what was defined before it.
            for variable in reversed(list(vars(module))):
                vars(module)[variable] = None
    gc.collect()
    flush()


def close() -> None:
    """Closes the open files, each after the objects that write to it, such as a GzipFile or a ZipFile."""
    seen: set[int] = set()
    for file in list(written_files):
        close_outermost_first(file, seen)


def close_outermost_first(file: Any, seen: set[int]) -> None:
    if id(file) in seen:
        return
    seen.add(id(file))
    referrers = gc.get_referrers(file)
    # The attributes of an object may be in a dict of their own.
    owners = gc.get_referrers(*(referrer for referrer in referrers if type(referrer) is dict))
    for writer in filter(is_writer, referrers + owners):
        close_outermost_first(writer, seen)
    # Raised if the file is detached.
    with contextlib.suppress(ValueError):
        file.close()


def is_writer(candidate: object) -> bool:
    """Whether it is a file object of the standard library. The `close` of any other class may do more than save."""
    kind = type(candidate)
    if kind in (AsyncGeneratorType, CoroutineType, GeneratorType) or not hasattr(kind, "close"):
        return False
    return kind.__module__.partition(".")[0] in sys.stdlib_module_names

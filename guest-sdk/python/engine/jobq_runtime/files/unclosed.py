"""Saves what a handler has written to files that it didn't close, as CPython does when it exits."""

import contextlib
import gc
import sys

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

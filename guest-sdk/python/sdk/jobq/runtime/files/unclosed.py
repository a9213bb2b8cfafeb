"""Saves what a handler has written to files that it didn't close, as CPython does when it exits."""

import gc
import sys

from .archive import PROJECT
from .overlay import written_files


def flush() -> None:
    for file in list(written_files):
        try:
            file.flush()
        except ValueError:
            pass  # It is closed or detached.


def finalize() -> None:
    """Releases the globals of the project, so that a GzipFile or ZipFile writes its trailer, and flushes the rest."""
    if not written_files:
        return
    flush()
    for name, module in list(sys.modules.items()):
        if name.partition(".")[0] != "jobq" and (getattr(module, "__file__", None) or "").startswith(PROJECT):
            vars(module).clear()
    gc.collect()
    flush()

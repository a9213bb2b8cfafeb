"""What the libraries in a snapshot have seen of their surroundings.

If an attempt's surroundings differ, the libraries are discarded and imported again. The host itself makes sure that an
attempt starts with the same environment variables.
"""

import atexit
import contextlib
import logging
import os
import sys
import weakref
from collections.abc import Collection, Iterator

from .. import environment

# The modules that were loaded when the engine was built.
engine_modules: set[str] = set()
# Paths of the host that were treated as missing.
missing_paths: set[str] = set()

# The modules that were imported ahead of their turn, and the variables that they have read.
preloaded_modules: set[str] = set()
preloaded_variables: set[str] = set()


def start_over_if_broken() -> bool:
    """Unloads everything that the script has loaded, if a library would now find a file. Returns whether it has."""
    path = next(filter(os.path.lexists, missing_paths), None)
    if path is None:
        return False

    environment.reset()
    environment.complete()
    # The modules would otherwise register these twice.
    atexit._clear()
    weakref.finalize._registered_with_atexit = False
    for logger in (logging.root, *logging.root.manager.loggerDict.values()):
        if isinstance(logger, logging.Logger):
            logger.handlers.clear()
    unload(sys.modules.keys() - engine_modules, f"one depends on {path}")
    return True


@contextlib.contextmanager
def guarding_variables() -> Iterator[None]:
    """Unloads the preloaded modules if the script changes a variable that they have read, as `load_dotenv` may."""

    def on_write(name: str) -> None:
        if name in preloaded_variables:
            preloaded_variables.clear()
            unload(preloaded_modules, f"one depends on the variable {name}")

    if preloaded_variables:
        environment.watch(lambda name: None, on_write)
    try:
        yield
    finally:
        environment.stop_watching()


def unload(names: Collection[str], reason: str) -> None:
    print(f"jobq: this attempt imports its libraries again, because {reason}", file=sys.stderr)
    for name in names:
        module = sys.modules.pop(name, None)
        package, _, attribute = name.rpartition(".")
        if package not in names and package in sys.modules and vars(sys.modules[package]).get(attribute) is module:
            delattr(sys.modules[package], attribute)

"""What the libraries that were imported during the build have seen of their surroundings.

If an attempt's surroundings differ, the libraries are discarded and imported again.
"""

import atexit
import logging
import os
import sys
import weakref

from .. import environment

# The values of the variables that were read, or None for those that weren't set.
variables: dict[str, str | None] = {}
# The number of variables, if a library has listed them.
variable_count: int | None = None
# Paths of the host that were treated as missing.
missing_paths: set[str] = set()
# The modules that were loaded before any of the project's or its dependencies'.
runtime_modules: set[str] = set()


def first_broken() -> str | None:
    """Names something that differs from the build."""
    for name, value in variables.items():
        if os.environ.get(name) != value:
            return f"the variable {name}"
    if variable_count is not None and variable_count != len(os.environ):
        return "the whole environment"
    for path in missing_paths:
        if os.path.lexists(path):
            return path
    return None


def undo_imports() -> None:
    """Unloads the modules, and removes what they would otherwise register twice or find left over."""
    environment.reset()
    environment.load()
    atexit._clear()
    weakref.finalize._registered_with_atexit = False
    for logger in (logging.root, *logging.root.manager.loggerDict.values()):
        if isinstance(logger, logging.Logger):
            logger.handlers.clear()
    for name in sys.modules.keys() - runtime_modules:
        module = sys.modules.pop(name)
        parent, _, attribute = name.rpartition(".")
        if parent in runtime_modules and vars(sys.modules[parent]).get(attribute) is module:
            delattr(sys.modules[parent], attribute)

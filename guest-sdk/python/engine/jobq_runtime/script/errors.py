"""Explains why a script doesn't load, and what to do about it."""

import errno
import sys
import traceback

from jobq.handler.answers import Fatal

from .. import extensions
from ..files import archive
from ..frames import MAX_FRAMES, frame_line, is_shown, shown

# These modules have only the members that the platform supports.
SYSTEM_MODULES = ("os", "signal", "socket")


class LoadError(Exception):
    """The script can't handle jobs. Either the message or the cause says why."""


def explain(error: BaseException) -> str:
    if isinstance(error, LoadError):
        return str(error) or explain(error.__cause__)
    if isinstance(error, SyntaxError) and error.filename:
        return f"{type(error).__name__}: {error.msg} at {shown(error.filename)}:{error.lineno}"

    headline = f"{type(error).__qualname__}: {error}"
    if advice := advice_for(error):
        headline += f". {advice}"
    if isinstance(error, Fatal):
        headline = str(error)
    if native := extensions.cause_of(error):
        headline = str(native)
    frames = [(frame.f_code, line) for frame, line in traceback.walk_tb(error.__traceback__)]
    lines = [frame_line(code, line) for code, line in frames if is_shown(code)]
    return "\n".join([headline, *lines[::-1][:MAX_FRAMES]])


def add_advice(error: BaseException) -> None:
    if advice := advice_for(error):
        error.add_note(advice)


def advice_for(error: BaseException) -> str | None:
    """Returns the remedy for an error that comes from running in jobq, during a load or in an attempt."""
    modules = [frame.f_globals.get("__name__") for frame, _ in traceback.walk_tb(error.__traceback__)]
    if isinstance(error, KeyError) and modules[-1:] == ["os"]:
        return "Add that variable to `env` or `secrets` in the job type's settings"
    if isinstance(error, OSError) and error.errno == errno.ENOTSUP:
        return "That operation is not available in the sandbox"
    if isinstance(error, NotImplementedError) and modules[-1:] == ["concurrent.futures.process"]:
        return "A second process is not available in the sandbox"
    if isinstance(error, AttributeError) and any(error.obj is sys.modules.get(name, name) for name in SYSTEM_MODULES):
        return f"Unless `{error.name}` is misspelt, it is not available in the sandbox"
    if extensions.cause_of(error):
        return None
    if module := missing_standard_module(error):
        return f"The standard library's `{module}` is not available in the sandbox. {extensions.REMEDY}"
    if not isinstance(error, ModuleNotFoundError) or not error.name:
        return None
    if is_beside_handler(error.name):
        return "A bundle has another handler only if its code names it; add an `import` statement for that handler"
    if archive.PROJECT in sys.path:
        return "If it belongs to a package from PyPI, add that to `dependencies` in pyproject.toml"
    return (
        "To import your own modules or pure Python packages, keep the script in jobs/ beside a pyproject.toml, "
        "and run the bundle that `jobq plugin build` makes of it"
    )


def missing_standard_module(error: BaseException | None) -> str | None:
    """A library may catch the failed import and raise an error of its own, so this also searches the error's context."""
    while error is not None:
        name = error.name if isinstance(error, ModuleNotFoundError) else None
        if name and name.partition(".")[0] in sys.stdlib_module_names:
            return name
        error = error.__context__
    return None


def is_beside_handler(module: str) -> bool:
    package = sys.modules.get(module.rpartition(".")[0])
    handler_dir = sys.argv[0].rpartition("/")[0]
    return handler_dir in getattr(package, "__path__", ())

"""Runs top-level code while a script is loaded, and decides whether attempts can share the result."""

import contextlib
import dataclasses
import importlib
import sys
import traceback
from collections.abc import Set

from .. import lost_work
from ..files import archive
from ..frames import shown
from ..sealed import NeedsAttempt
from . import assumptions, checks, lazy_imports
from .errors import LoadError
from .plan import Plan, is_within
from .program import Program
from .recorder import Recorder


def run(program: Program, secrets: Set[str]) -> Plan | None:
    """Returns None if the instance can be the snapshot, and otherwise the plan for another try."""
    plan = program.script.plan
    recorder = Recorder(plan, secrets)
    with recorder.recording(program.script.code):
        if plan is None:
            rehearse(program, recorder)
            import_lazy_modules()
        else:
            follow(plan, program, recorder)

    if recorder.effect is None:
        return None
    return first_plan(recorder) if plan is None else next_plan(plan, recorder)


def rehearse(program: Program, recorder: Recorder) -> None:
    """Runs all top-level code, even after an effect, to find its mistakes and the libraries that it imports."""
    try:
        program.advance()
        lost_work.check()
    except BaseException as error:
        if not recorder.has_guessed or is_certain(error):
            raise LoadError from error
        if recorder.effect and (call := unfinished_call(error)):
            line, reason = recorder.effect
            recorder.effect = (line, f"{reason} (which also postpones whatever {call})")
        try:
            checks.import_remaining(program.script)
        except (ImportError, SyntaxError) as error:
            if is_certain(error):
                raise LoadError from error


def unfinished_call(error: BaseException) -> str | None:
    """Names the library whose function the project has called, if that has failed for lack of an attempt.

    The modules that it would go on to import, such as the driver for a database's URL, can't be known.
    """
    place = None
    callee = None
    for frame, line in traceback.walk_tb(error.__traceback__):
        file = frame.f_code.co_filename
        if file.startswith(archive.PROJECT):
            place = f"{shown(file)}:{line}"
            callee = None
        elif callee is None and archive.is_library(file):
            callee = frame
    if place is None or callee is None or callee.f_code.co_name == "<module>":
        return None
    library = shown(callee.f_code.co_filename).partition("/")[0].removesuffix(".py")
    return f"{library} imports at {place}"


def import_lazy_modules() -> None:
    for name in lazy_imports.likely():
        # If the handler does need the module, it gets the error itself.
        with contextlib.suppress(Exception, NeedsAttempt):
            importlib.import_module(name)


def is_certain(error: BaseException) -> bool:
    """Whether an attempt would fail in this way too, whatever its secrets, files and network."""
    if isinstance(error, ImportError):
        return all(f"{path}/".startswith(archive.ROOTS) for path in sys.path if path.startswith("/"))
    return isinstance(error, SyntaxError) and bool(error.filename) and error.filename.startswith(archive.ROOTS)


def follow(plan: Plan, program: Program, recorder: Recorder) -> None:
    try:
        program.advance()
    except BaseException as error:
        raise LoadError from error
    if recorder.effect:
        return

    before = set(sys.modules)
    recorder.is_preloading = True
    for name in plan.preloads:
        if not is_within(name, list(recorder.deferred)):
            preload(name, recorder)
    assumptions.preloaded_modules.update(sys.modules.keys() - before)


def preload(name: str, recorder: Recorder) -> None:
    try:
        importlib.import_module(name)
    except (Exception, NeedsAttempt):
        recorder.defer(name, f"has to run before {name} is imported")


def first_plan(recorder: Recorder) -> Plan:
    line, reason = recorder.effect
    changed = [name for name, changed_at in recorder.changed_variables.items() if changed_at >= line]
    return with_deferred(Plan(line, reason, recorder.imported, [], changed), recorder.deferred)


def next_plan(plan: Plan, recorder: Recorder) -> Plan:
    if not recorder.is_preloading:
        line, reason = recorder.effect
        plan = dataclasses.replace(plan, line=line, reason=reason)
    return with_deferred(plan, recorder.deferred)


def with_deferred(plan: Plan, deferred: dict[str, str]) -> Plan:
    """Adds to the modules that each attempt imports, and names the first one in the reason."""
    names = [*plan.deferred, *deferred]
    preloads = [name for name in plan.preloads if not is_within(name, names)]
    reason = plan.reason
    if deferred and not plan.deferred and not reason.startswith(cause := next(iter(deferred.values()))):
        reason = f"{reason}, and {cause}"
    return dataclasses.replace(plan, reason=reason, preloads=preloads, deferred=names)

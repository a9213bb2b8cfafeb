"""Imports the handler during the build, so that attempts don't have to, as far as that can't change its behavior.

- Every attempt imports the project if the top level of one of its modules uses anything outside the component: the
  environment, the clock, random numbers, files, the network or the log.
- A dependency may read the clock, like one in a long-running process. It may also read variables and look for files,
  because each attempt checks what it saw (`jobq.runtime.imports.assumptions`), unless the project could have changed
  them first. Otherwise, every attempt imports it.
- The standard library may also draw random numbers.

An import can't be undone, so after finding such a module the build starts over with a new guest.
"""

import sys
from collections.abc import Callable
from typing import NamedTuple

from . import BuildError
from .guest import HOST_ACCESS, Guest, Trapped

PROJECT = "the project"

TOLERATED = {
    "project": set(),
    "dependency": {"the clock", "the environment", "files"},
    "standard": {"the clock", "the environment", "files", "random numbers"},
}


class Module(NamedTuple):
    name: str
    # A key of TOLERATED.
    origin: str

    @property
    def unit(self) -> str:
        """What is deferred as a whole."""
        return PROJECT if self.origin == "project" else self.name.partition(".")[0]


class Trace:
    """What happened while a guest imported modules. A module that imports a unit in `excluded` is deferred too."""

    def __init__(self, excluded: dict[str, str]) -> None:
        self._excluded = excluded
        self.modules: list[Module] = []
        # The reasons why units must be imported in every attempt.
        self.deferred: dict[str, str] = {}
        self._stack: list[Module] = []

    def run(self, guest: Guest, call: str) -> dict | None:
        """Calls a function of `jobq.runtime.imports.recorder`."""
        guest.on_event = lambda event, *args: getattr(self, f"_on_{event}")(*args)
        try:
            return guest.execute(f"from jobq.runtime.imports import recorder\nresult = recorder.{call}")
        except Trapped as trap:
            if not self._stack or not trap.is_host_call:
                raise BuildError(f"the interpreter crashed while importing handler.py: {trap}") from None
            self._on_use(HOST_ACCESS)
            return None

    def _on_enter(self, name: str, origin: str) -> None:
        self._stack.append(Module(name, origin))
        self.modules.append(self._stack[-1])
        if reason := self._excluded.get(self._stack[-1].unit):
            self._defer(reason)

    def _on_leave(self) -> None:
        self._stack.pop()

    def _on_use(self, what: str) -> None:
        if not self._stack:
            return
        name, origin = self._stack[-1]
        may_have_changed = origin == "dependency" and what != "the clock" and PROJECT in self.deferred
        if may_have_changed or what not in TOLERATED[origin]:
            self._defer(f"the top level of {name} uses {what}")

    def _defer(self, reason: str) -> None:
        for module in self._stack:
            self.deferred.setdefault(module.unit, reason)


def preload(start: Callable[[], Guest]) -> Guest:
    """Returns a guest from `start` that has imported all that it safely can."""
    guest, trace = start(), Trace({})
    error = trace.run(guest, "import_handler()")
    # An error may be due to what the build lacks, as with `os.environ["KEY"]`.
    if error and (error["is_in_the_code"] or not trace.deferred):
        raise BuildError(error["text"])
    if not trace.deferred:
        return guest

    modules, deferred = trace.modules, {}
    while trace.deferred:
        deferred = trace.deferred | deferred
        names = [module.name for module in modules if module.origin != "project" and module.unit not in deferred]
        guest, trace = start(), Trace(deferred)
        trace.run(guest, f"import_modules({names!r})")
    reasons = "; ".join(dict.fromkeys(deferred.values()))
    print(f"note: every attempt imports {', '.join(deferred)}, because {reasons}", file=sys.stderr)
    return guest

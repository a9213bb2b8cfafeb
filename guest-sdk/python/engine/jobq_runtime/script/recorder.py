"""Watches top-level code for what keeps it out of the snapshot.

A use belongs to the module that is being imported, whoever's function makes it.

- The project may use nothing that belongs to an attempt.
- A library may read the clock, like one in a long-running process. It may look for files, because each attempt checks
  that they are still missing (`assumptions`).
- The standard library may also draw random numbers.
"""

import contextlib
import dataclasses
import enum
import errno
import os
import sys
from collections.abc import Callable, Iterator, Set
from importlib import _bootstrap
from importlib.machinery import ModuleSpec
from types import CodeType, FrameType

from .. import environment, sealed
from ..files import archive, overlay
from ..frames import is_shown, shown
from ..sealed import Use
from . import assumptions, generators, renewed
from .plan import Plan, is_within

# No debugger or profiler uses this id of `sys.monitoring`.
MONITOR = 4


class Origin(enum.Enum):
    PROJECT = enum.auto()
    LIBRARY = enum.auto()
    STANDARD = enum.auto()


TOLERATED = {
    Origin.PROJECT: set(),
    Origin.LIBRARY: {Use.CLOCK, Use.MISSING_FILE},
    Origin.STANDARD: {Use.CLOCK, Use.MISSING_FILE, Use.RANDOM},
}

# Functions whose result all attempts can share, by their module and name.
HARMLESS = {
    # The time of a log record.
    Use.CLOCK: {("logging", "LogRecord.__init__")},
    # A key that only has to differ from the others in the same process.
    Use.RANDOM: {("opentelemetry.context", "create_key")},
}

# Modules that draw random numbers only as the keys of hash tables. Python's own are the same in every attempt too.
SEEDING_HASH_TABLES = {"lxml.etree", "lxml.objectify"}

# After any other use, the code has been given a wrong answer, and its errors say nothing about an attempt.
ANSWERED_TRULY = {Use.CLOCK, Use.RANDOM, Use.TRACE_CONTEXT}


@dataclasses.dataclass
class Import:
    name: str
    origin: Origin
    random_draws: int = 0


class Recorder:
    """`secrets` has the names of the variables whose values are placeholders."""

    def __init__(self, plan: Plan | None, secrets: Set[str]) -> None:
        self._plan = plan
        self._secrets = secrets
        self._imports: list[Import] = []
        self._were_generators_used: Callable[[], bool] = lambda: False
        # The script's file, and the last line that its own top-level code has reached.
        self._file = ""
        self._line = 0

        # Whether modules are being imported ahead of their turn.
        self.is_preloading = False
        # The first effect: its line in the script, and what it was.
        self.effect: tuple[int, str] | None = None
        self.has_guessed = False
        # The modules that were imported without an error, except for the project's.
        self.imported: list[str] = []
        # The modules that each attempt has to import, with the reason for each.
        self.deferred: dict[str, str] = {}
        # The variables that were changed, with the line of the script that last did so.
        self.changed_variables: dict[str, int] = {}

    @contextlib.contextmanager
    def recording(self, code: CodeType) -> Iterator[None]:
        """`code` is the script's top-level code."""
        self._file = shown(code.co_filename)
        load = _bootstrap._load_unlocked
        _bootstrap._load_unlocked = lambda spec: self._import(spec, load)
        sealed.observer = self._on_use
        overlay.before_host_read = self._on_host_read
        environment.watch(self._on_variable_read, self._on_variable_write)
        try:
            with following_lines(code, self._on_line), generators.watching() as self._were_generators_used:
                try:
                    yield
                finally:
                    self._check_generators()
        finally:
            environment.stop_watching()
            overlay.before_host_read = None
            sealed.observer = None
            _bootstrap._load_unlocked = load

    def defer(self, module: str, reason: str) -> None:
        self.deferred.setdefault(module, reason)
        self.effect = self.effect or (self._line, reason)

    def _on_line(self, line: int) -> None:
        self._check_generators()
        self._line = line

    def _import(self, spec: ModuleSpec, load: Callable[[ModuleSpec], object]) -> object:
        self._check_generators()
        current = Import(spec.name, origin_of(spec))
        if self.is_preloading and (current.origin is Origin.PROJECT or is_within(spec.name, self._plan.deferred)):
            self._record(f"imports {spec.name}")
            raise sealed.NeedsAttempt

        position = len(self.imported)
        self._imports.append(current)
        try:
            module = load(spec)
            if current.random_draws and not (current.random_draws == 1 and renewed.has_key(spec.name)):
                self._record(f"imports {spec.name}, which {Use.RANDOM.value}")
        finally:
            self._check_generators()
            self._imports.pop()
        if current.origin is not Origin.PROJECT:
            self.imported.insert(position, spec.name)
        return module

    def _check_generators(self) -> None:
        """A generator's use is noticed only afterwards, so the running code doesn't say where it was."""
        if not self._were_generators_used():
            return
        if not self._imports:
            self._record(f"{Use.RANDOM.value} at {self._file}:{self._line}")
        elif self._imports[-1].origin is not Origin.STANDARD:
            self._record(f"imports {self._imports[-1].name}, which {Use.RANDOM.value}")

    def _on_host_read(self, path) -> None:
        """Libraries probe for configuration files."""
        if isinstance(path, int):
            return
        name = os.path.abspath(os.fsdecode(path))
        if name in ("/", "/tmp") or name.startswith("/dev"):
            return
        self._on_use(Use.MISSING_FILE)
        assumptions.missing_paths.add(name)
        raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), name)

    def _on_variable_read(self, name: str) -> None:
        if name in self._secrets:
            self._on_use(Use.SECRET, f"reads the secret {name}")
        elif name == environment.TRACE_VARIABLE and name not in environment.known:
            self._on_use(Use.TRACE_CONTEXT)
        elif self.is_preloading and name in self._plan.changed_variables:
            self._record(self._describe(f"reads the variable {name} after the script has changed it"))
        elif self.is_preloading:
            assumptions.preloaded_variables.add(name)

    def _on_variable_write(self, name: str) -> None:
        # Libraries may set their own variables while they are preloaded.
        if not self._imports or self._imports[-1].origin is Origin.PROJECT:
            self.changed_variables[name] = self._line
        if name in self._secrets:
            self._on_use(Use.SECRET, f"changes the secret {name}")

    def _on_use(self, use: Use, action: str | None = None) -> None:
        current = self._imports[-1] if self._imports else None
        if use in TOLERATED[current.origin if current else Origin.PROJECT] or is_harmless(use):
            return
        if use is Use.RANDOM and current and current.name in SEEDING_HASH_TABLES:
            return
        if use is Use.RANDOM and current and current.name in renewed.KEYS:
            current.random_draws += 1
            return
        self.has_guessed |= use not in ANSWERED_TRULY
        self._record(self._describe(action or use.value))

    def _describe(self, action: str) -> str:
        if self._imports and self._imports[-1].origin is not Origin.PROJECT:
            return f"imports {self._imports[-1].name}, which {action}{place(is_shown)}"
        return action + place(lambda code: code.co_filename.startswith(archive.PROJECT))

    def _record(self, reason: str) -> None:
        self.effect = self.effect or (self._line, reason)
        for each in self._imports:
            if each.origin is not Origin.PROJECT:
                self.deferred.setdefault(each.name, reason)


def origin_of(spec: ModuleSpec) -> Origin:
    if spec.name.partition(".")[0] in sys.stdlib_module_names and not spec.has_location:
        return Origin.STANDARD
    path = spec.origin or next(iter(spec.submodule_search_locations or ()), "")
    if path.startswith(archive.PROJECT):
        return Origin.PROJECT
    return Origin.STANDARD if path.startswith(archive.STANDARD_LIBRARY) else Origin.LIBRARY


def frames() -> Iterator[FrameType]:
    """The running functions, innermost first."""
    frame = sys._getframe(1)
    while frame:
        yield frame
        frame = frame.f_back


def is_harmless(use: Use) -> bool:
    functions = ((frame.f_globals.get("__name__"), frame.f_code.co_qualname) for frame in frames())
    return use in HARMLESS and not HARMLESS[use].isdisjoint(functions)


def place(is_wanted: Callable[[CodeType], bool]) -> str:
    for frame in frames():
        if is_wanted(frame.f_code):
            return f" at {shown(frame.f_code.co_filename)}:{frame.f_lineno}"
    return ""


@contextlib.contextmanager
def following_lines(code: CodeType, on_line: Callable[[int], None]) -> Iterator[None]:
    """Calls `on_line` when `code` reaches a line for the first time."""
    monitoring = sys.monitoring

    def callback(_code: CodeType, line: int) -> object:
        on_line(line)
        return monitoring.DISABLE

    # The id is never freed, because Python would then instrument each function again when an attempt first calls it.
    monitoring.use_tool_id(MONITOR, "jobq")
    monitoring.register_callback(MONITOR, monitoring.events.LINE, callback)
    monitoring.set_local_events(MONITOR, code, monitoring.events.LINE)
    try:
        yield
    finally:
        monitoring.set_local_events(MONITOR, code, monitoring.events.NO_EVENTS)
        monitoring.register_callback(MONITOR, monitoring.events.LINE, None)

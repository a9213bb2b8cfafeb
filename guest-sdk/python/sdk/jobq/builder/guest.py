"""Runs the interpreter during a build.

The guest gets clocks, random bytes, an empty environment and no directories. Any other call to the host traps, so the
guest can neither see the build machine nor acquire a handle, which wouldn't be valid in an attempt.
"""

import base64
import itertools
import json
import os
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import wasmtime
from wasmtime import component

from . import BuildError
from .memory import GuestMemory

# The modules that make imports work, in the order in which they depend on each other.
BOOTSTRAP = ["archive", "overlay"]

HOST_ACCESS = "output, files or the network"

# Bytes of source code that are compiled in one call.
BATCH_SIZE = 1 << 20

COMPILER = """
import _frozen_importlib_external, _warnings, binascii, marshal
_warnings.filters.insert(0, ("ignore", None, Warning, None, 0))

def compile_all(sources):
    # The flags say that the import system doesn't compare the bytecode with its source (PEP 552).
    header = _frozen_importlib_external.MAGIC_NUMBER + (1).to_bytes(4, "little") + bytes(8)
    for path, source in sources.items():
        try:
            code = compile(source, path, "exec", dont_inherit=True)
        except (SyntaxError, ValueError, RecursionError, MemoryError):
            continue
        yield path, binascii.b2a_base64(header + marshal.dumps(code)).decode()
"""


class GuestError(Exception):
    """The statements raised an exception. The message is its traceback."""


class Trapped(Exception):
    """The guest has crashed, or has called the host for something that only an attempt has. It can't be used again."""

    @property
    def is_host_call(self) -> bool:
        return "unknown import" in str(self)


class Guest:
    """A new instance of the interpreter in `wasm`. Its machine code is cached in `machine_code`."""

    def __init__(self, wasm: Path, machine_code: Path) -> None:
        # Called with the events of `jobq.runtime.imports.recorder`, and with ("use", "the clock") and the like.
        self.on_event: Callable[..., None] = lambda *_: None
        self._has_listed_directories = False
        config = wasmtime.Config()
        self._memory = GuestMemory(config)
        engine = wasmtime.Engine(config)
        interpreter = load(engine, wasm, machine_code)
        self._store = wasmtime.Store(engine)
        instance = self._linker(engine, interpreter).instantiate(self._store, interpreter)
        loader = instance.get_export_index(self._store, "jobq:python/loader")
        self._execute = instance.get_func(self._store, instance.get_export_index(self._store, "execute", loader))

    def execute(self, statements: str) -> Any:
        """Runs Python statements and returns their variable `result`."""
        try:
            outcome = self._execute(self._store, statements)
        except (wasmtime.WasmtimeError, wasmtime.Trap) as error:
            raise Trapped(str(error)) from None
        if outcome.tag == "err":
            raise GuestError(outcome.payload)
        return json.loads(outcome.payload)

    def compile(self, files: dict[str, bytes]) -> dict[str, bytes]:
        """Returns the bytecode of the .py files, by the path of the source. Invalid files fail only when imported."""
        self.execute(COMPILER)
        return {
            path: base64.b64decode(code)
            for batch in batches({path: content for path, content in files.items() if path.endswith(".py")})
            for path, code in self.execute(f"result = list(compile_all({batch!r}))")
        }

    def mount(self, archives: list[bytes]) -> None:
        """Makes the files of the archives available for opening and importing."""
        self.execute("import sys")
        for name in BOOTSTRAP:
            source = (Path(__file__).parent.parent / f"runtime/files/{name}.py").read_text(encoding="utf-8")
            module, path = f"jobq.runtime.files.{name}", f"/jobq/app/jobq/runtime/files/{name}.py"
            self.execute(
                f"{name} = sys.modules[{module!r}] = type(sys)({module!r})\n"
                f"exec(compile({source!r}, {path!r}, 'exec'), vars({name}))"
            )
        for content in archives:
            self._memory.write(self.execute(f"buffer, result = archive.allocate({len(content)})"), content)
            self.execute("archive.add(buffer)")
        self.execute("overlay.install()")

    def snapshot(self) -> bytes:
        if self._has_listed_directories:
            # The C library would remember that there are none.
            raise BuildError("the handler accessed a file during the build in a way that can't be repeated later")
        return self._memory.read()

    def _list_directories(self) -> list:
        self._has_listed_directories = True
        return []

    def _linker(self, engine: wasmtime.Engine, interpreter: component.Component) -> component.Linker:
        functions = self._host_functions()
        linker = component.Linker(engine)
        linker.allow_shadowing = True
        with linker.root() as root:
            for name in interpreter.type.imports(engine):
                if offered := functions.get(name.partition("@")[0]):
                    with root.add_instance(name) as interface:
                        for function, implementation in offered.items():
                            interface.add_func(function, implementation)
        linker.define_unknown_imports_as_traps(interpreter)
        return linker

    def _host_functions(self) -> dict[str, dict[str, Callable[..., Any]]]:
        def using(what: str, function: Callable[..., Any]) -> Callable[..., Any]:
            def call(_store: object, *args: Any) -> Any:
                self.on_event("use", what)
                return function(*args)

            return call

        return {
            "wasi:cli/environment": {"get-environment": lambda _: [], "get-arguments": lambda _: []},
            "wasi:clocks/wall-clock": {"now": using("the clock", wall_clock)},
            # Starts at 0, so that an attempt is unlikely to see it run backwards.
            "wasi:clocks/monotonic-clock": {"now": using("the clock", itertools.count(step=1_000_000).__next__)},
            "wasi:random/random": {"get-random-bytes": using("random numbers", os.urandom)},
            "wasi:filesystem/preopens": {"get-directories": using(HOST_ACCESS, self._list_directories)},
            "jobq:handler/context": {"progress": lambda _, _percent, event: self.on_event(*json.loads(event))},
        }


def load(engine: wasmtime.Engine, wasm: Path, machine_code: Path) -> component.Component:
    try:
        return component.Component.deserialize_file(engine, str(machine_code))
    except wasmtime.WasmtimeError:
        # It is missing, or was compiled for another processor.
        compiled = component.Component.from_file(engine, wasm)
        partial = machine_code.with_suffix(f".{os.getpid()}")
        partial.write_bytes(compiled.serialize())
        partial.replace(machine_code)
        return compiled


def wall_clock() -> component.Record:
    now = component.Record()
    now.seconds, now.nanoseconds = divmod(time.time_ns(), 10**9)
    return now


def batches(files: dict[str, bytes]) -> Iterator[dict[str, bytes]]:
    batch, size = {}, 0
    for path, content in files.items():
        batch[path] = content
        size += len(content)
        if size >= BATCH_SIZE:
            yield batch
            batch, size = {}, 0
    yield batch

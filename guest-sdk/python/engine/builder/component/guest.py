"""Runs the interpreter during the build.

The guest gets random bytes and an empty environment. Any other call of the host traps, so the guest can neither see the
build machine nor acquire a handle, which wouldn't be valid in an attempt.
"""

import json
import os
from pathlib import Path
from typing import Any

import wasmtime
from wasmtime import component

from .. import BuildError
from .memory import GuestMemory

HOST_FUNCTIONS = {
    "wasi:cli/environment": {"get-environment": lambda _: [], "get-arguments": lambda _: []},
    "wasi:random/random": {"get-random-bytes": lambda _, length: os.urandom(length)},
}


class Guest:
    """A new instance of the interpreter in `wasm`. Its machine code is cached next to that file."""

    def __init__(self, wasm: Path) -> None:
        config = wasmtime.Config()
        config.wasm_exceptions = True
        self.memory = GuestMemory(config)
        engine = wasmtime.Engine(config)
        interpreter = load(engine, wasm)
        self._store = wasmtime.Store(engine)
        instance = linker_for(engine, interpreter).instantiate(self._store, interpreter)
        loader = instance.get_export_index(self._store, "jobq:python/loader")
        self._execute = instance.get_func(self._store, instance.get_export_index(self._store, "execute", loader))

    def execute(self, statements: str) -> Any:
        """Runs Python statements and returns their variable `result`."""
        outcome = self._execute(self._store, statements)
        if outcome.tag == "err":
            raise BuildError(f"the interpreter raised an exception:\n{outcome.payload}")
        return json.loads(outcome.payload)

    def set_bytes(self, variable: str, content: bytes) -> None:
        """Assigns `content` to a variable, as an array. This is much faster than passing it as an argument."""
        statements = f"import array; {variable} = array.array('B', [0]) * {len(content)}"
        self.memory.write(self.execute(f"{statements}; result, _ = {variable}.buffer_info()"), content)


def linker_for(engine: wasmtime.Engine, interpreter: component.Component) -> component.Linker:
    linker = component.Linker(engine)
    linker.allow_shadowing = True
    with linker.root() as root:
        for name in interpreter.type.imports(engine):
            if functions := HOST_FUNCTIONS.get(name.partition("@")[0]):
                with root.add_instance(name) as interface:
                    for function, implementation in functions.items():
                        interface.add_func(function, implementation)
    linker.define_unknown_imports_as_traps(interpreter)
    return linker


def load(engine: wasmtime.Engine, wasm: Path) -> component.Component:
    machine_code = wasm.with_suffix(".cwasm")
    try:
        return component.Component.deserialize_file(engine, str(machine_code))
    except wasmtime.WasmtimeError:
        # It is missing, or was compiled for another processor.
        compiled = component.Component.from_file(engine, wasm)
        partial = machine_code.with_suffix(".partial")
        partial.write_bytes(compiled.serialize())
        partial.replace(machine_code)
        return compiled

"""Runs the first part of a handler's start-up against a host that reveals nothing about this machine."""

import hashlib
import itertools
import struct
from typing import NamedTuple

import wasmtime
from wasmtime import _ffi as ffi

from module import GLOBAL, GLOBALS, Export, Module

WINCH = 2
MONOTONIC_CLOCK = 1
OK, BAD_DESCRIPTOR = 0, 8


class Snapshot(NamedTuple):
    # The memory before any code ran.
    original_memory: bytes
    memory: bytes
    # The memory from this address on is unused.
    heap_end: int
    # The type and the value of each.
    globals: list


def capture(module: Module, packages: list) -> Snapshot:
    """Initialises the runtime and `packages`. Traps if they ask the host for anything that `Host` doesn't answer."""
    count, _ = module.entries(GLOBALS)
    globals = {f"global{index}": Export(GLOBAL, index) for index in range(count)}
    module.set_exports(module.exports() | globals)

    config = wasmtime.Config()
    # Winch compiles several times faster than Cranelift. `Config.strategy` doesn't offer it.
    ffi.wasmtime_config_strategy_set(config.ptr(), WINCH)
    store = wasmtime.Store(wasmtime.Engine(config))
    compiled = wasmtime.Module(store.engine, module.encode())
    host = Host(store, ["--snapshot", *packages])
    exports = host.link(compiled).instantiate(store, compiled).exports(store)
    host.memory = exports["memory"]

    original_memory = bytes(host.memory.read(store))
    exports["_initialize"](store)
    exports["jobq_warm_up"](store)
    heap_end = exports["jobq_finish_snapshot"](store)
    values = [(str(exports[name].type(store).content), exports[name].value(store)) for name in globals]
    return Snapshot(original_memory, bytes(host.memory.read(store)), heap_end, values)


class Host:
    """The part of WASI that the runtime needs to start. Its answers are constant, so builds are reproducible."""

    def __init__(self, store: wasmtime.Store, args: list) -> None:
        self.memory = None
        self._store = store
        self._args = [arg.encode() + b"\0" for arg in args]
        self._is_seeded = False

    def link(self, compiled: wasmtime.Module) -> wasmtime.Linker:
        linker = wasmtime.Linker(self._store.engine)
        linker.allow_shadowing = True
        for wanted in compiled.imports:
            if wanted.module == "wasi_snapshot_preview1" and hasattr(self, wanted.name):
                linker.define_func(wanted.module, wanted.name, wanted.type, getattr(self, wanted.name))
        linker.define_unknown_imports_as_traps(compiled)
        return linker

    def args_sizes_get(self, count: int, size: int) -> int:
        self._write(count, "I", len(self._args))
        return self._write(size, "I", sum(map(len, self._args)))

    def args_get(self, pointers: int, text: int) -> int:
        self._write(pointers, f"{len(self._args)}I", *itertools.accumulate(map(len, self._args[:-1]), initial=text))
        self.memory.write(self._store, b"".join(self._args), text)
        return OK

    def environ_sizes_get(self, count: int, size: int) -> int:
        self._write(count, "I", 0)
        return self._write(size, "I", 0)

    def clock_time_get(self, clock: int, _precision: int, time: int) -> int:
        if clock != MONOTONIC_CLOCK:
            raise wasmtime.Trap("the standard library reads the time of day while it is initialised")
        # This precedes every reading in an attempt. The runtime rejects 0.
        return self._write(time, "Q", 1)

    def random_get(self, buffer: int, size: int) -> int:
        # The first call seeds the runtime, which each attempt seeds again.
        if self._is_seeded:
            raise wasmtime.Trap("the standard library draws random numbers while it is initialised")
        self._is_seeded = True
        return self._write(buffer, f"{size}s", hashlib.shake_128().digest(size))

    def fd_prestat_get(self, _descriptor: int, _result: int) -> int:
        """There are no directories. Each attempt lists its own."""
        return BAD_DESCRIPTOR

    def fd_fdstat_get(self, _descriptor: int, _result: int) -> int:
        """Go then takes the standard streams to be blocking, which they are in jobq."""
        return BAD_DESCRIPTOR

    def _write(self, address: int, layout: str, *values) -> int:
        self.memory.write(self._store, struct.pack("<" + layout, *values), address)
        return OK

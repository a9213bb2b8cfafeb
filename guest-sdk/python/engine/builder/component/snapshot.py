"""Replaces the initial memory of a component.

The memory is all the state that a build changes: the interpreter loads no code, and its stack is empty between calls.
"""

from . import wasm

PAGE_SIZE = 1 << 16

NO_MAXIMUM = b"\x00"
# An active data segment for memory 0, at `i32.const 0`.
SEGMENT_AT_ZERO = b"\x00\x41\x00\x0b"


def with_memory(component: bytes, memory: bytes) -> bytes:
    """Returns a component of componentize-py whose instances start with `memory`."""

    def replace_memory(module: wasm.Module) -> None:
        module.set(wasm.MEMORY, wasm.vector([NO_MAXIMUM + wasm.number(len(memory) // PAGE_SIZE)]))
        # A single segment lets wasmtime map the memory copy-on-write, however many zeros it contains.
        module.set(wasm.DATA, wasm.vector([SEGMENT_AT_ZERO + wasm.sized(memory.rstrip(b"\0"))]))

    return wasm.edit_module(component, lambda module: module.has(wasm.MEMORY), replace_memory)

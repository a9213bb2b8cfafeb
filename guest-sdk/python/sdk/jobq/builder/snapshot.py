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
    replacements = {
        wasm.MEMORY: wasm.number(1) + NO_MAXIMUM + wasm.number(len(memory) // PAGE_SIZE),
        # A single segment lets wasmtime map the memory copy-on-write, however many zeros it contains.
        wasm.DATA: wasm.number(1) + SEGMENT_AT_ZERO + wasm.sized(memory.rstrip(b"\0")),
    }
    return wasm.edit_module(component, lambda sections: replacements if wasm.MEMORY in sections else {})

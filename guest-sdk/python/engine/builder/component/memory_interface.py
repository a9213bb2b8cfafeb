"""Implements the export `jobq:engine/memory` with memory.wat.

componentize-py has exported the interface with placeholders in Python. This adds an instance of memory.wat to the
component, and lifts that instance's functions in their place.
"""

import re

import wasmtime

from .. import ENGINE
from . import wasm

READ = b"jobq:engine/memory#read"
WRITE = b"jobq:engine/memory#write"
REALLOC = b"cabi_export_realloc"

# componentize-py links the stack at the start of the memory, with this size.
STACK_SIZE = 1 << 20

# The index of the memory in the component, and the alias that defines it. The group is the instance that exports it.
MEMORY = 0
MEMORY_ALIAS = re.compile(rb"\x00\x02\x01([\x00-\x7f])\x06memory")

INSTANTIATE, INSTANCE_SORT = b"\x00", b"\x12"
CORE_FUNCTION_EXPORT = b"\x00\x00\x01"
LIFT = b"\x00\x00"
MEMORY_OPTION, REALLOC_OPTION = b"\x03", b"\x04"


def connect(component: bytes) -> bytes:
    parts = wasm.sections(component)
    modules = sum(id == wasm.CORE_MODULE for id, _ in parts)
    instances = sum(wasm.Reader(content).number() for id, content in parts if id == wasm.CORE_INSTANCE)

    # Each function has a section with two aliases, for the function and its post-return, and then a section that lifts
    # it. The second alias becomes that of the allocator, so no index changes.
    for function in (READ, WRITE):
        [position] = [at for at, (id, content) in enumerate(parts) if id == wasm.ALIAS and function in content]
        aliases = [CORE_FUNCTION_EXPORT + wasm.number(instances) + wasm.sized(name) for name in (function, REALLOC)]
        parts[position] = (wasm.ALIAS, wasm.vector(aliases))
        parts[position + 1] = (wasm.CANON, lift_with_next_as_allocator(parts[position + 1][1]))

    # The exports come after all core instances, so the new module and its instance take the next free indices.
    end = 1 + max(position for position, (id, _) in enumerate(parts) if id == wasm.CORE_INSTANCE)
    aliases = b"".join(content for id, content in parts if id == wasm.ALIAS)
    arguments = wasm.vector([wasm.sized(b"env") + INSTANCE_SORT + MEMORY_ALIAS.search(aliases)[1]])
    instance = wasm.vector([INSTANTIATE + wasm.number(modules) + arguments])
    parts[end:end] = [(wasm.CORE_MODULE, memory_module()), (wasm.CORE_INSTANCE, instance)]
    return wasm.with_sections(component, parts)


def lift_with_next_as_allocator(section: bytes) -> bytes:
    reader = wasm.Reader(section)
    reader.number()  # The section has one entry.
    reader.take(len(LIFT))
    function = reader.number()
    for _ in range(reader.number()):
        is_string_encoding = reader.take(1) < MEMORY_OPTION
        if not is_string_encoding:
            reader.number()
    options = [MEMORY_OPTION + wasm.number(MEMORY), REALLOC_OPTION + wasm.number(function + 1)]
    function_type = reader.rest()
    return wasm.vector([LIFT + wasm.number(function) + wasm.vector(options) + function_type])


def memory_module() -> bytes:
    text = (ENGINE.parents[1] / "memory.wat").read_text(encoding="utf-8")
    text = re.sub(r"(?<=\$stack-size i32 \(i32.const )\d+", str(STACK_SIZE), text)
    return bytes(wasmtime.wat2wasm(text))

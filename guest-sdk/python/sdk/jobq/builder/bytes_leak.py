"""Works around a leak in componentize-py 0.25.1, because of which every uploaded byte would stay in memory.

Its `wit_dylib_pop_list` copies each `bytes` argument of a call to the host, and nothing frees the copy. This wraps the
function so that the copy is freed after the call. Delete it when upgrading to a version that frees the copy itself.
"""

import importlib.metadata

from . import BuildError, wasm

AFFECTED_VERSION = "0.25.1"

POP_LIST, DEALLOCATE = b"wit_dylib_pop_list", b"wit_dylib_dealloc_bytes"

# Kinds of imports and exports.
FUNCTION, TABLE, MEMORY, GLOBAL = range(4)


def fix(component: bytes) -> bytes:
    if importlib.metadata.version("componentize-py") != AFFECTED_VERSION:
        raise BuildError(f"this SDK needs componentize-py {AFFECTED_VERSION}; build with `jobq plugin build`")
    return wasm.edit_module(component, wrap_pop_list)


def wrap_pop_list(sections: dict[int, bytes]) -> dict[int, bytes]:
    reader = wasm.Reader(sections.get(wasm.EXPORT, b"\0"))
    exports = {reader.sized(): (reader.number(), reader.number()) for _ in range(reader.number())}
    if POP_LIST not in exports:
        return {}
    pop_list, deallocate = exports[POP_LIST][1], exports[DEALLOCATE][1]
    imported = count_imported_functions(sections[wasm.IMPORT])
    reader = wasm.Reader(sections[wasm.FUNCTION])
    types = [reader.number() for _ in range(reader.number())]

    exports[POP_LIST] = (FUNCTION, imported + len(types))
    entries = (wasm.sized(name) + wasm.number(kind) + wasm.number(index) for name, (kind, index) in exports.items())
    return {
        wasm.EXPORT: wasm.number(len(exports)) + b"".join(entries),
        wasm.FUNCTION: appended(sections[wasm.FUNCTION], wasm.number(types[pop_list - imported])),
        wasm.CODE: appended(sections[wasm.CODE], wasm.sized(wrapper(pop_list, deallocate))),
    }


def wrapper(pop_list: int, deallocate: int) -> bytes:
    """The body of `(call, type, copy) -> length`. `*copy` is set to the address of the copy, or to 0."""
    call, list_type, copy, length = (bytes([0x20, local]) for local in range(4))  # local.get
    address = copy + b"\x28\x02\x00"  # i32.load
    alignment = deferred = b"\x41\x01"  # i32.const 1
    return b"".join(
        [
            b"\x01\x01\x7f",  # (local $length i32)
            call + list_type + copy + b"\x10" + wasm.number(pop_list) + b"\x21\x03",  # call, local.set $length
            address + b"\x04\x40",  # if
            call + address + length + alignment + deferred + b"\x10" + wasm.number(deallocate),  # call
            b"\x0b",  # end
            length + b"\x0b",  # end
        ]
    )


def appended(vector: bytes, item: bytes) -> bytes:
    reader = wasm.Reader(vector)
    return wasm.number(reader.number() + 1) + reader.rest() + item


def count_imported_functions(section: bytes) -> int:
    reader, count = wasm.Reader(section), 0
    for _ in range(reader.number()):
        _module, _name, kind = reader.sized(), reader.sized(), reader.number()
        count += kind == FUNCTION
        if kind != MEMORY:
            reader.number()  # The type.
        if kind == GLOBAL:
            reader.number()  # The mutability.
        if kind in (TABLE, MEMORY):
            has_maximum = reader.number() & 1
            for _ in range(1 + has_maximum):
                reader.number()
    return count

"""Gets libraries that use WebAssembly exceptions past componentize-py 0.25.1, which rejects them.

It links a copy of such a library without its code, which is put back afterwards. No upstream report is known. Delete
this module when componentize-py accepts exceptions.
"""

from . import wasm

# No locals, `unreachable`, `end`.
TRAP = b"\x00\x00\x0b"

# The exports that run while the component is linked.
INITIALIZERS = [b"__wasm_apply_data_relocs", b"__wasm_call_ctors", b"_initialize"]

# The sections that precede the tags: all up to the memories.
BEFORE_TAGS = range(wasm.TYPE, wasm.MEMORY + 1)


def uses_exceptions(library: bytes) -> bool:
    return wasm.Module(library).has(wasm.TAG)


def without_code(library: bytes) -> bytes:
    """Returns the library without its tags, and with a trap for every function that isn't an initializer."""
    module = wasm.Module(library)
    kept = {index for name, (_, index) in module.exports().items() if name in INITIALIZERS}
    if module.has(wasm.START):
        kept.add(wasm.Reader(module.get(wasm.START)).number())
    module.set_bodies({index: body if index in kept else TRAP for index, body in module.bodies().items()})
    module.sections = [(id, content) for id, content in module.sections if id != wasm.TAG]
    return module.encode()


def restore_code(component: bytes, library: bytes) -> bytes:
    original = wasm.Module(library)
    [entry_point] = [name for name in original.exports() if name.startswith(b"PyInit_")]

    def restore(module: wasm.Module) -> None:
        module.set(wasm.CODE, original.get(wasm.CODE))
        position = max(position for position, (id, _) in enumerate(module.sections) if id in BEFORE_TAGS)
        module.sections.insert(position + 1, (wasm.TAG, original.get(wasm.TAG)))

    return wasm.edit_module(component, lambda module: entry_point in module.exports(), restore)

"""Works around a leak in componentize-py 0.25.1, because of which every uploaded byte would stay in memory.

Its `wit_dylib_pop_list` copies each `bytes` argument of a call to the host, and nothing frees the copy. This wraps the
function so that the copy is freed after the call. Delete it when upgrading to a version that frees the copy itself.
"""

from . import wasm

POP_LIST = b"wit_dylib_pop_list"
DEALLOCATE = b"wit_dylib_dealloc_bytes"


def fix(component: bytes) -> bytes:
    return wasm.edit_module(component, lambda module: POP_LIST in module.exports(), wrap_pop_list)


def wrap_pop_list(module: wasm.Module) -> None:
    _, pop_list = module.exports()[POP_LIST]
    _, deallocate = module.exports()[DEALLOCATE]
    module.wrap(pop_list, lambda original: wrapper(original, deallocate))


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

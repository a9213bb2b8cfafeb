"""Connects the functions of the C library to their hooks in libc_hooks.c.

componentize-py always links its own C library first, so defining a function again doesn't replace it.
"""

from . import wasm

LOCAL_GET, CALL, CALL_INDIRECT, I32_CONST = b"\x20", b"\x10", b"\x11", b"\x41"
IF, RETURN, END = b"\x04\x40", b"\x0f", b"\x0b"
I32_LOAD8_U = b"\x2d\x00\x00"

# The function of WASI preview 1 with which Rust draws the keys of its hash tables, bypassing the C library.
RANDOM_GET = b"random_get"


def connect(component: bytes, hooks: list[tuple[str, int, int]]) -> bytes:
    """`hooks` has the name of each function, the table index of its hook, and the address of its flag."""

    def connect_all(libc: wasm.Module) -> None:
        functions = libc.function_names()
        for name, hook, flag in hooks:
            connect_one(libc, functions[name], hook, flag)

    component = wasm.edit_module(component, lambda module: b"malloc" in defined_exports(module), connect_all)
    [is_sealed] = [flag for name, _, flag in hooks if name == "__wasilibc_random"]
    return wasm.edit_module(
        component,
        lambda module: RANDOM_GET in defined_exports(module),
        lambda adapter: skip_random_get(adapter, is_sealed),
    )


def defined_exports(module: wasm.Module) -> list[bytes]:
    """The module that has the memory also has stand-ins for functions of the libraries."""
    return [] if module.has(wasm.MEMORY) else list(module.exports())


def connect_one(libc: wasm.Module, function: int, hook: int, flag: int) -> None:
    call_hook = I32_CONST + wasm.signed(hook) + CALL_INDIRECT + wasm.number(libc.type_of(function)) + wasm.number(0)
    divert(libc, function, flag, arguments_of(libc, function) + call_hook)


def skip_random_get(adapter: wasm.Module, is_sealed: int) -> None:
    """Like Python's own, the keys of hash tables that top-level code creates are then the same in every attempt."""
    _, function = adapter.exports()[RANDOM_GET]
    success = I32_CONST + wasm.signed(0)
    divert(adapter, function, is_sealed, success)


def divert(module: wasm.Module, function: int, flag: int, instead: bytes) -> None:
    """Makes a function run the instructions `instead` while the byte at the address `flag` isn't 0."""
    diversion = I32_CONST + wasm.signed(flag) + I32_LOAD8_U + IF + instead + RETURN + END
    arguments = arguments_of(module, function)
    no_locals = wasm.vector([])
    module.wrap(function, lambda original: no_locals + diversion + arguments + CALL + wasm.number(original) + END)


def arguments_of(module: wasm.Module, function: int) -> bytes:
    count = module.parameter_count(module.type_of(function))
    return b"".join(LOCAL_GET + wasm.number(index) for index in range(count))

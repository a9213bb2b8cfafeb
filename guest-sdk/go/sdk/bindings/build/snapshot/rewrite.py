"""Makes a snapshot the initial state of a module that Go's linker has written."""

import re

from capture import Snapshot
from module import CODE, DATA, DATA_COUNT, FUNCTIONS, GLOBALS, IMPORTS, MEMORIES
from module import Module, read_unsigned, signed, sized, unsigned

PAGE = 1 << 16
# A global's type, its mutability, and the instruction for its value.
MUTABLE_GLOBAL = {"i32": b"\x7f\x01\x41", "i64": b"\x7e\x01\x42"}
NO_MAXIMUM = b"\x00"
ACTIVE, PASSIVE = b"\x00", b"\x01"
END = b"\x0b"
# The limit of WebAssembly engines.
MAX_SEGMENTS = 100_000


def rewrite(module: Module, snapshot: Snapshot) -> bytes:
    module.replace(MEMORIES, [NO_MAXIMUM + unsigned(len(snapshot.memory) // PAGE)])
    module.replace(GLOBALS, [MUTABLE_GLOBAL[type] + signed(value) + END for type, value in snapshot.globals])

    # The first segment has the original values of the variables, for an attempt that discards the snapshot.
    start = first_changed_page(snapshot)
    original = snapshot.original_memory[start:].rstrip(b"\0")
    segments = [PASSIVE + sized(original)]
    segments += [ACTIVE + i32(run.start()) + END + sized(run[0]) for run in used_ranges(snapshot.memory)]
    module.replace(DATA, segments)
    module.insert(DATA_COUNT, unsigned(len(segments)), before=CODE)

    replace_initialize(module, start, len(original), snapshot.heap_end)
    return module.encode()


def used_ranges(memory: bytes, gap: int = 64) -> list:
    """Splits `memory` at runs of more than `gap` zeros, or at longer ones if that would make too many segments."""
    ranges = list(re.finditer(rb"[^\0]+(?:\0{1,%d}[^\0]+)*" % gap, memory))
    return ranges if len(ranges) < MAX_SEGMENTS else used_ranges(memory, gap * 2)


def replace_initialize(module: Module, start: int, length: int, heap_end: int) -> None:
    """Makes `_initialize` resume. If the runtime declines, it resets the memory from `start` on and starts over."""
    exports = module.exports()
    initialize = exports["_initialize"]
    body = [
        b"\x01\x01\x7f",  # (local $discarded_end i32)
        call(exports["jobq_resume"].index) + b"\x22\x00",  # local.tee $discarded_end
        b"\x04\x40",  # if
        i32(start) + i32(0) + i32(heap_end - start) + b"\xfc\x0b\x00",  # memory.fill
        i32(start) + i32(0) + i32(length) + b"\xfc\x08\x00\x00",  # memory.init 0
        b"\x20\x00" + i32(heap_end) + b"\x36\x02\x00",  # local.get $discarded_end, i32.store
        call(initialize.index),
        END + END,
    ]
    index = add_function(module, b"".join(body), typed_like=initialize.index)
    module.set_exports(exports | {"_initialize": initialize._replace(index=index)})


def first_changed_page(snapshot: Snapshot) -> int:
    """Returns its address. Constants precede it."""
    before, after = snapshot.original_memory, snapshot.memory
    return next(at for at in range(0, len(before), PAGE) if before[at : at + PAGE] != after[at : at + PAGE])


def add_function(module: Module, body: bytes, typed_like: int) -> int:
    """Returns the index of the new function. Go imports only functions, and those come first."""
    imported, _ = module.entries(IMPORTS)
    defined, stream = module.entries(FUNCTIONS)
    types = [read_unsigned(stream) for _ in range(defined)]
    module.append(FUNCTIONS, unsigned(types[typed_like - imported]))
    module.append(CODE, sized(body))
    return imported + defined


def i32(value: int) -> bytes:
    return b"\x41" + signed(value)


def call(function: int) -> bytes:
    return b"\x10" + unsigned(function)

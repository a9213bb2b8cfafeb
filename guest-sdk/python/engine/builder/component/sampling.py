"""Makes the interpreter raise a signal at intervals while it computes. `jobq_runtime.samples` handles that signal.

WASI has no timers that interrupt, and Python's own hooks for tracing make all code much slower. The interpreter
therefore counts its steps: each call of a Python function, each turn of a loop, and each check for signals that native
code makes, as a regular expression does.
"""

import re

from . import wasm

BLOCK, IF, END, BR, BR_TABLE, CALL, DROP = b"\x02\x40", b"\x04\x40", b"\x0b", b"\x0c", b"\x0e", b"\x10", b"\x1a"
GLOBAL_GET, GLOBAL_SET, I32_CONST, I32_EQZ, I32_SUB = b"\x23", b"\x24", b"\x41", b"\x45", b"\x6b"
MUTABLE_I32 = b"\x7f\x01"

INTERPRETER = b"_PyEval_EvalFrameDefault"
CHECK_SIGNALS = b"PyErr_CheckSignals"
RAISE_SIGNAL = b"PyErr_SetInterruptEx"
SIGPROF = 27

# The steps between two signals. They take a few milliseconds, so a short attempt never gets one.
INTERVAL = 50_000

# The forms that the interpreter gives to a backward jump and to the start of a function when it first runs them.
COUNTED_INSTRUCTIONS = ["JUMP_BACKWARD_NO_JIT", "RESUME_CHECK"]

# The interpreter's `switch`: local.get, i32.const 255, i32.and, and then a br_table with 256 cases.
DISPATCH = re.compile(rb"(\x20.\x41\xff\x01\x71)\x0e(?=\x80\x02)", re.DOTALL)


def add(component: bytes, opcodes: dict[str, int]) -> bytes:
    """`opcodes` has the number of each specialised instruction."""

    def edit(python: wasm.Module) -> None:
        functions = {name: index for name, (_, index) in python.exports().items()}
        counter = python.add_global(MUTABLE_I32 + I32_CONST + wasm.signed(INTERVAL) + END)
        step = count_step(counter, functions[RAISE_SIGNAL])

        bodies = python.bodies()
        counted = [opcodes[name] for name in COUNTED_INSTRUCTIONS]
        bodies[functions[INTERPRETER]] = insert_before_cases(bodies[functions[INTERPRETER]], counted, step)
        python.set_bodies(bodies)

        no_locals = wasm.vector([])
        python.wrap(functions[CHECK_SIGNALS], lambda original: no_locals + step + CALL + wasm.number(original) + END)

    return wasm.edit_module(component, lambda module: INTERPRETER in module.exports() and not module.has(wasm.MEMORY), edit)


def count_step(counter: int, raise_signal: int) -> bytes:
    """Returns instructions that decrement the global `counter`. At zero, they reset it and raise the signal."""
    get = GLOBAL_GET + wasm.number(counter)
    set = GLOBAL_SET + wasm.number(counter)
    decrement = get + I32_CONST + wasm.signed(1) + I32_SUB + set
    reset = I32_CONST + wasm.signed(INTERVAL) + set
    signal = I32_CONST + wasm.signed(SIGPROF) + CALL + wasm.number(raise_signal) + DROP
    return decrement + get + I32_EQZ + IF + reset + signal + END


def insert_before_cases(interpreter: bytes, opcodes: list[int], instructions: bytes) -> bytes:
    """Gives each of `opcodes` a new block around the `switch`, after which it runs `instructions` and then its case."""
    [dispatch] = DISPATCH.finditer(interpreter)
    reader = wasm.Reader(interpreter[dispatch.end() :])
    cases = [reader.number() for _ in range(reader.number())]
    default = reader.number()

    # A branch names its target by the number of blocks that it leaves.
    added = len(opcodes)
    targets = [opcodes.index(opcode) if opcode in opcodes else case + added for opcode, case in enumerate(cases)]
    code = BLOCK * added + dispatch[1]
    code += BR_TABLE + wasm.vector([wasm.number(target) for target in targets]) + wasm.number(default + added)
    for closed, opcode in enumerate(opcodes, start=1):
        code += END + instructions + BR + wasm.number(cases[opcode] + added - closed)
    return interpreter[: dispatch.start()] + code + reader.rest()

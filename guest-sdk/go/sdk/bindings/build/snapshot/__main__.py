"""Writes a copy of a handler's module that starts from a snapshot: python3 snapshot IN.wasm OUT.wasm PACKAGE...

The packages are initialised now, and all others in each attempt.
The guest's side is in `_overlay/runtime/jobq_snapshot.go`.
"""

import sys
from pathlib import Path

try:
    import wasmtime
except ImportError:
    sys.exit("Python's package `wasmtime` is missing; `jobq plugin build` installs it")

from capture import capture
from module import Module
from rewrite import rewrite

_, source, output, *packages = sys.argv
wasm = Path(source).read_bytes()
try:
    rewritten = rewrite(Module(wasm), capture(Module(wasm), packages))
    wasmtime.Module.validate(wasmtime.Engine(), rewritten)
except (wasmtime.Trap, wasmtime.WasmtimeError) as error:
    sys.exit(str(error))
Path(output).write_bytes(rewritten)

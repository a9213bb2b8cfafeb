"""Links CPython and the extension modules with componentize-py. The result has no runtime yet."""

import json
import runpy
import shutil
import tempfile
from pathlib import Path

from . import ENGINE, cache
from .commands import run
from .component import bytes_leak, exceptions, hooks, sampling

ENTRY_POINT = ENGINE / "jobq_interpreter.py"
WIT = ENGINE / "wit"
WIT_DEPENDENCIES = [
    ENGINE.parents[1] / "engine.wit",
    ENGINE.parents[1] / "modes.wit",
    ENGINE.parents[2] / "wit/handler.wit",
]

# componentize-py links the files with this ending. `jobq_runtime.extensions` imports them.
LIBRARY_SUFFIX = ".cpython-314-wasm32-wasi.so"


def link(libraries: dict[str, Path], cache_directory: Path) -> Path:
    """Returns a directory with `interpreter.wasm`, and with the sources of its standard library in `stdlib/`."""
    inputs = [ENTRY_POINT, *WIT_DEPENDENCIES, *sorted(WIT.rglob("*.wit")), ENGINE / "tools.txt", *libraries.values()]
    inputs += [Path(module.__file__) for module in (bytes_leak, exceptions, hooks, sampling)]
    key = cache.digest(Path(__file__).read_bytes(), *(file.read_bytes() for file in inputs))
    contents = {module: file.read_bytes() for module, file in libraries.items()}
    return cache.ensure(cache_directory / f"interpreter-{key}", lambda directory: link_into(directory, contents))


def link_into(directory: Path, libraries: dict[str, bytes]) -> None:
    with tempfile.TemporaryDirectory(dir=directory) as scratch:
        work = Path(scratch)
        component = componentize(work, libraries)
        component = hooks.connect(component, json.loads((work / "hooks.json").read_text()))
        (work / "stdlib").rename(directory / "stdlib")

    opcodes = runpy.run_path(str(directory / "stdlib/_opcode_metadata.py"))["_specialized_opmap"]
    component = sampling.add(component, opcodes)
    for library in filter(exceptions.uses_exceptions, libraries.values()):
        component = exceptions.restore_code(component, library)
    (directory / "interpreter.wasm").write_bytes(bytes_leak.fix(component))


def componentize(work: Path, libraries: dict[str, bytes]) -> bytes:
    shutil.copy(ENTRY_POINT, work)
    shutil.copytree(WIT, work / "wit")
    for file in WIT_DEPENDENCIES:
        shutil.copy(file, work / "wit/deps")
    for module, library in libraries.items():
        linked = exceptions.without_code(library) if exceptions.uses_exceptions(library) else library
        (work / f"{module}{LIBRARY_SUFFIX}").write_bytes(linked)

    command = ["componentize-py", "-d", "wit", "-w", "interpreter", "componentize", ENTRY_POINT.stem, "-o", "out.wasm"]
    # With a virtual environment, componentize-py would look for more libraries in it.
    run(command, work, {"RUST_BACKTRACE": "0", "VIRTUAL_ENV": ""})
    return (work / "out.wasm").read_bytes()

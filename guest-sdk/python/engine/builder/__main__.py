"""python -m builder CACHE_DIRECTORY OUTPUT

Writes the engine to OUTPUT. Each step keeps its result in CACHE_DIRECTORY until its inputs change.
"""

import contextlib
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from . import ENGINE, BuildError, files, interpreter
from .component import memory_interface, snapshot
from .component.guest import Guest
from .extensions import RECIPES

# The modules of `jobq_runtime.files` that make imports work, in the order in which they depend on each other.
BOOTSTRAP = ["archive", "overlay"]


class Progress:
    """Prints a numbered line for each step."""

    def __init__(self, steps: int) -> None:
        self._steps = steps
        self._started = 0

    @contextlib.contextmanager
    def step(self, description: str) -> Iterator[None]:
        self._started += 1
        print(f"[{self._started}/{self._steps}] {description} ...", end="", flush=True)
        start = time.monotonic()
        try:
            yield
        finally:
            print(f" {time.monotonic() - start:.0f} s", flush=True)


def build(cache_directory: Path, output: Path) -> None:
    progress = Progress(len(RECIPES) + 3)
    libraries = {}
    for recipe in RECIPES:
        with progress.step(f"compiling {recipe.name}"):
            libraries |= recipe.libraries(cache_directory)
    with progress.step("linking CPython"):
        linked = interpreter.link(libraries, cache_directory)
    with progress.step("compiling the standard library"):
        archives = [files.libraries(linked), files.runtime(linked)]
    with progress.step("starting the runtime"):
        memory = start_runtime(Guest(linked / "interpreter.wasm"), archives, list(libraries))
        component = snapshot.with_memory((linked / "interpreter.wasm").read_bytes(), memory)

    partial = output.with_suffix(".partial")
    partial.write_bytes(memory_interface.connect(component))
    partial.replace(output)


def start_runtime(guest: Guest, archives: list[bytes], extension_modules: list[str]) -> bytes:
    """Returns the memory with which every instance of the engine starts."""
    # Until `_signal` is imported, Python prints an error for each signal of `component.sampling` instead of ignoring it.
    guest.execute("import sys, _libc_hooks, _signal; _libc_hooks.set_sealed(True)")
    for name in BOOTSTRAP:
        source = (ENGINE / f"jobq_runtime/files/{name}.py").read_text(encoding="utf-8")
        module = f"jobq_runtime.files.{name}"
        path = f"/{files.PACKAGES}/jobq_runtime/files/{name}.py"
        guest.execute(f"{name} = sys.modules[{module!r}] = type(sys)({module!r})")
        guest.execute(f"exec(compile({source!r}, {path!r}, 'exec'), vars({name}))")
    for content in archives:
        guest.set_bytes("content", content)
        guest.execute("archive.mount_memory(content)")
    guest.execute("overlay.install()")
    guest.execute(f"from jobq_runtime import setup; setup.run({extension_modules!r})")
    return guest.memory.read()


if __name__ == "__main__":
    try:
        build(Path(sys.argv[1]), Path(sys.argv[2]))
    except BuildError as error:
        sys.exit(f"error: {error}")

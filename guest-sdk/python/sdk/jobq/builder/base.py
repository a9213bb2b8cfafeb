"""The interpreter without a project, which all projects of a user share."""

import importlib.metadata
import importlib.resources
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from . import BuildError, archive, bytes_leak, cache, guest

SOURCES = Path(__file__).parent / "interpreter"

# Parts of the standard library that need a screen or a package installer.
OMITTED = {"curses", "ensurepip", "idlelib", "pydoc_data", "site-packages", "test", "tkinter", "turtledemo", "venv"}


class Base:
    """The cached interpreter for the contract in `handler_wit`. Builds it if it is missing."""

    def __init__(self, handler_wit: Path) -> None:
        self._handler_wit = handler_wit
        sources = [handler_wit, *sorted(SOURCES.glob("*.py")), *sorted(SOURCES.rglob("*.wit"))]
        sources += map(Path, (__file__, archive.__file__, bytes_leak.__file__))
        versions = [importlib.metadata.version(tool) for tool in ("componentize-py", "tzdata", "wasmtime")]
        self.key = cache.digest(*(path.read_bytes() for path in sources), repr(versions).encode())
        directory = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "jobq-python", self.key)
        self.component = directory / "interpreter.wasm"
        self.standard_library = directory / "stdlib.archive"
        self._machine_code = directory / "interpreter.cwasm"
        cache.ensure(directory, self.key, self._build, [self.component, self.standard_library])

    def start(self) -> guest.Guest:
        return guest.Guest(self.component, self._machine_code)

    def _build(self, directory: Path) -> None:
        print("preparing CPython; this is needed only once", file=sys.stderr)
        with tempfile.TemporaryDirectory(dir=directory) as scratch:
            work = Path(shutil.copytree(SOURCES, Path(scratch, "interpreter")))
            shutil.copy(self._handler_wit, work / "wit/deps")
            self._componentize(work)
            sources = archive.read_tree(work / "stdlib", "/python")
        sources = {path: content for path, content in sources.items() if path.split("/")[2] not in OMITTED}
        bytecode = {f"{path}c": code for path, code in self.start().compile(sources).items()}
        self.standard_library.write_bytes(archive.pack(bytecode | time_zones()))

    def _componentize(self, work: Path) -> None:
        command = ["componentize-py", "-d", "wit", "-w", "interpreter", "componentize", "jobq_interpreter"]
        environment = os.environ | {"RUST_BACKTRACE": "0"}
        done = subprocess.run(
            [*command, "-o", self.component], cwd=work, env=environment, capture_output=True, text=True, check=False
        )
        if done.returncode != 0:
            raise BuildError(f"componentize-py failed:\n{done.stderr}")
        self.component.write_bytes(bytes_leak.fix(self.component.read_bytes()))


def time_zones() -> dict[str, bytes]:
    """The time zone database, at the path where both zoneinfo and third-party libraries look for it."""
    files = archive.read_tree(Path(str(importlib.resources.files("tzdata")), "zoneinfo"), "/usr/share/zoneinfo")
    return {path: content for path, content in files.items() if not path.endswith(".py")}

"""Collects the files that the engine contains, and packs them with their bytecode."""

import base64
import importlib.resources
import io
import sys
import tempfile
import zipfile
from collections.abc import Iterator
from pathlib import Path, PurePosixPath

from . import ENGINE, cache
from .commands import run
from .component.guest import Guest

# The directories in the guest, without the leading slash. `jobq_runtime.files.archive` has the same ones.
STANDARD_LIBRARY = "python"
PACKAGES = "jobq/packages"
ZONES = "usr/share/zoneinfo"

# Parts of the standard library that need a screen or a package installer.
OMITTED = {"curses", "ensurepip", "idlelib", "pydoc_data", "site-packages", "test", "tkinter", "turtledemo", "venv"}

# Files of a wheel that only serve to compile, link or type-check.
OMITTED_SUFFIXES = {".h", ".pxd", ".pxi", ".pyi", ".pyx", ".so"}

# Bytes of source code that are compiled in one call.
BATCH_SIZE = 1 << 20

COMPILER = """
import _frozen_importlib_external, binascii, marshal, warnings
warnings.simplefilter("ignore")

def compile_all(sources):
    # The flags say that the import system doesn't compare the bytecode with its source (PEP 552).
    header = _frozen_importlib_external.MAGIC_NUMBER + (1).to_bytes(4, "little") + bytes(8)
    for path, source in sources.items():
        code = compile(source, "/" + path, "exec", dont_inherit=True)
        yield path, binascii.b2a_base64(header + marshal.dumps(code)).decode()
"""


def libraries(interpreter: Path) -> bytes:
    """Returns an archive of the standard library, the time zones and the packages of packages.txt."""

    def write(directory: Path) -> None:
        guest = Guest(interpreter / "interpreter.wasm")
        files = standard_library(interpreter, guest) | time_zones() | with_bytecode(packages(), guest)
        (directory / "files.zip").write_bytes(pack(files))

    key = cache.digest((ENGINE / "packages.txt").read_bytes(), Path(__file__).read_bytes())
    return (cache.ensure(interpreter / f"libraries-{key}", write) / "files.zip").read_bytes()


def runtime(interpreter: Path) -> bytes:
    """Returns an archive of the runtime and the SDK."""
    files = read_tree(ENGINE / "jobq_runtime", f"{PACKAGES}/jobq_runtime")
    files |= read_tree(ENGINE.parent / "sdk/jobq", f"{PACKAGES}/jobq")
    return pack(with_bytecode(files, Guest(interpreter / "interpreter.wasm")))


def standard_library(interpreter: Path, guest: Guest) -> dict[str, bytes]:
    """Only its bytecode is included, which halves its size."""
    sources = read_tree(interpreter / "stdlib", STANDARD_LIBRARY)
    sources = {path: content for path, content in sources.items() if path.split("/")[1] not in OMITTED}
    return {f"{path}c": code for path, code in compile_sources(sources, guest).items()}


def time_zones() -> dict[str, bytes]:
    """The host has the same database, but top-level code can't read the host's files while it is loaded."""
    files = read_tree(Path(str(importlib.resources.files("tzdata")), "zoneinfo"), ZONES)
    return {path: content for path, content in files.items() if not path.endswith(".py")}


def packages() -> dict[str, bytes]:
    with tempfile.TemporaryDirectory() as target:
        command = ["uv", "pip", "install", "--system-certs", "--no-config", "--no-deps", "--python", sys.executable]
        command += ["--python-version", "3.14", "--python-platform", "x86_64-manylinux_2_28"]
        run([*command, "--requirements", ENGINE / "packages.txt", "--target", target])
        files = read_tree(Path(target), PACKAGES)
    return {path: content for path, content in files.items() if is_needed(PurePosixPath(path))}


def is_needed(path: PurePosixPath) -> bool:
    return OMITTED_SUFFIXES.isdisjoint(path.suffixes) and not path.parent.name.endswith(".libs")


def read_tree(directory: Path, guest_directory: str) -> dict[str, bytes]:
    """Reads the files below `directory`, by their path below `guest_directory`."""
    return {
        f"{guest_directory}/{path.relative_to(directory).as_posix()}": path.read_bytes()
        for path in sorted(directory.rglob("*"))
        if path.is_file() and "__pycache__" not in path.relative_to(directory).parts
    }


def with_bytecode(files: dict[str, bytes], guest: Guest) -> dict[str, bytes]:
    bytecode = {PurePosixPath(path): code for path, code in compile_sources(files, guest).items()}
    return files | {f"{path.parent}/__pycache__/{path.stem}.cpython-314.pyc": code for path, code in bytecode.items()}


def compile_sources(files: dict[str, bytes], guest: Guest) -> dict[str, bytes]:
    """Returns the bytecode of the .py files, by the path of the source."""
    guest.execute(COMPILER)
    bytecode = {}
    for batch in batches({path: content for path, content in files.items() if path.endswith(".py")}):
        for path, code in guest.execute(f"result = list(compile_all({batch!r}))"):
            bytecode[path] = base64.b64decode(code)
    return bytecode


def batches(files: dict[str, bytes]) -> Iterator[dict[str, bytes]]:
    batch = {}
    size = 0
    for path, content in files.items():
        batch[path] = content
        size += len(content)
        if size >= BATCH_SIZE:
            yield batch
            batch = {}
            size = 0
    yield batch


def pack(files: dict[str, bytes]) -> bytes:
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as archive:
        for path, content in files.items():
            archive.writestr(zipfile.ZipInfo(path), content, zipfile.ZIP_DEFLATED)
    return buffer.getvalue()

"""Installs the dependencies of pyproject.toml below .jobq/, and reuses them until they change."""

import importlib.metadata
import json
import subprocess
import sys
import time
from pathlib import Path

from ..runtime.files.archive import DEPENDENCIES
from . import BuildError, archive, cache, read_toml
from .base import Base

# Packages are resolved for Linux, because few have wheels for WASI. Their machine code is then left out.
GUEST_TARGET = ["--python-version", "3.14", "--python-platform", "x86_64-manylinux_2_28"]


class Dependencies:
    def __init__(self, project: Path, base: Base) -> None:
        self._project, self._base = project, base
        self._settings = read_settings(project / "pyproject.toml")
        directory = project / ".jobq/dependencies"
        # A local package can change without a change to pyproject.toml.
        inputs = (self._settings, base.key, sys.version, has_local_package(self._settings) and time.time_ns())
        key = cache.digest(repr(inputs).encode(), Path(__file__).read_bytes())
        self._archive_file, self._native_modules_file = directory / "archive", directory / "native-modules.json"
        cache.ensure(directory, key, self._install, [self._archive_file, self._native_modules_file])
        self.archive = self._archive_file.read_bytes()
        # The names of the distributions, by the names of their extension modules.
        self.native_modules: dict[str, str] = json.loads(self._native_modules_file.read_text())

    def _install(self, directory: Path) -> None:
        files, native_modules = {}, {}
        if self._settings["dependencies"]:
            print("installing dependencies", file=sys.stderr)
            self._run_uv(directory / "guest", GUEST_TARGET)
            self._run_uv(directory / "tests", [])
            files = archive.read_tree(directory / "guest", DEPENDENCIES)
            files = {path: content for path, content in files.items() if is_needed(path)}
            files |= archive.cached_bytecode(self._base.start().compile(files))
            native_modules = find_native_modules(directory / "guest")
        if packages := sorted(set(native_modules.values())):
            print(f"note: the native code of these packages is left out: {', '.join(packages)}", file=sys.stderr)
        self._archive_file.write_bytes(archive.pack(files))
        self._native_modules_file.write_text(json.dumps(native_modules))

    def _run_uv(self, target: Path, options: list[str]) -> None:
        command = ["uv", "pip", "install", "--quiet", "--system-certs", "--python", sys.executable]
        command += ["--requirements", "pyproject.toml", "--target", str(target), "--no-editable", *options]
        command += ["--refresh"] * has_local_package(self._settings)
        done = subprocess.run(command, cwd=self._project, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise BuildError(
                f"cannot install the dependencies of pyproject.toml:\n{done.stderr}"
                "A package that must be compiled can't run in WebAssembly; use an external worker for it."
            )


def read_settings(pyproject: Path) -> dict:
    """The parts of the file that decide what is installed."""
    document = read_toml(pyproject)
    return {"dependencies": document.get("project", {}).get("dependencies"), "uv": document.get("tool", {}).get("uv")}


def has_local_package(settings: dict) -> bool:
    sources = (settings["uv"] or {}).get("sources", {}).values()
    has_file_url = any("file:" in requirement for requirement in settings["dependencies"] or [])
    return has_file_url or any("path" in source or "workspace" in source for source in sources)


def is_needed(path: str) -> bool:
    name = path.rpartition("/")[2]
    is_native = name.endswith((".so", ".a", ".c", ".cpp", ".h", ".pxd", ".pyx")) or ".so." in name
    # Scripts and the record of a local source contain paths of the build machine.
    return not (is_native or name == "direct_url.json" or path.startswith(f"{DEPENDENCIES}/bin/"))


def find_native_modules(directory: Path) -> dict[str, str]:
    """The extension modules, except compiled copies of Python modules that are installed too."""
    return {
        ".".join([*file.parent.parts, file.name.partition(".")[0]]): distribution.name
        for distribution in importlib.metadata.distributions(path=[str(directory)])
        for file in distribution.files or []
        if file.suffix == ".so" and not (directory / file).with_name(f"{file.name.partition('.')[0]}.py").exists()
    }

"""The format of a bundle. `jobq_runtime.script.bundle` in the engine reads it.

A bundle is a ZIP archive of:

- `jobq.json`, the manifest.
- `app/`, the application's files.
- `packages/`, with a ZIP archive of each dependency. These are stored as they are, so that a build needn't compress
  them again.

Each Python file has its bytecode in `__pycache__`. The same input always gives the same bytes.
"""

import hashlib
import io
import json
import zipfile
from pathlib import Path, PurePosixPath
from typing import NamedTuple

from application import Handler

MANIFEST = "jobq.json"
FORMAT = 1

# Where the engine shows these files to the handler.
APP_DIRECTORY = "/jobq/app"
PACKAGE_DIRECTORY = "/jobq/site-packages"


class Packages(NamedTuple):
    """The dependencies of an application."""

    archives: list[Path]
    # The extension modules that can't be included. Each has the name of its package, and what requires that package.
    left_out: dict[str, str]


class Bundle(NamedTuple):
    handler: Handler
    # The application's files and their bytecode.
    files: dict[str, bytes]
    packages: Packages

    def manifest(self) -> dict:
        """Two bundles have the same manifest only if they have the same content."""
        hashes = {path: hashlib.sha256(content).hexdigest() for path, content in self.files.items()}
        # The name of a package's archive has a hash of its files.
        contents = json.dumps([hashes, [archive.name for archive in self.packages.archives]], sort_keys=True)
        return {
            "format": FORMAT,
            "module": self.handler.module,
            "file": self.handler.file,
            "import_paths": self.handler.import_paths,
            "left_out": self.packages.left_out,
            "contents": hashlib.sha256(contents.encode()).hexdigest(),
        }

    def encode(self) -> bytes:
        compressed = {f"app/{path}": content for path, content in self.files.items()}
        compressed[MANIFEST] = json.dumps(self.manifest()).encode()
        return pack(compressed, stored={f"packages/{archive.name}": archive.read_bytes() for archive in self.packages.archives})


def without_sources(files: dict[str, bytes], sources: set[str]) -> dict[str, bytes]:
    omitted = sources | {bytecode_path(source) for source in sources}
    return {path: content for path, content in files.items() if path not in omitted}


def pack(compressed: dict[str, bytes], stored: dict[str, bytes]) -> bytes:
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as archive:
        for files, method in ((compressed, zipfile.ZIP_DEFLATED), (stored, zipfile.ZIP_STORED)):
            for path in sorted(files):
                member = zipfile.ZipInfo(path)
                member.external_attr = 0o644 << 16
                archive.writestr(member, files[path], method)
    return buffer.getvalue()


def manifest_of(bundle: Path) -> dict:
    """Returns an empty dict if the file doesn't exist, or isn't a bundle."""
    try:
        with zipfile.ZipFile(bundle) as archive:
            return json.loads(archive.read(MANIFEST))
    except (FileNotFoundError, zipfile.BadZipFile, KeyError, ValueError):
        return {}


def bytecode_path(source: str) -> str:
    path = PurePosixPath(source)
    return str(path.parent / f"__pycache__/{path.stem}.cpython-314.pyc")

"""The format of a bundle. `jobq_runtime.script.bundle` in the engine reads it.

A bundle is a ZIP archive of:

- `jobq.json`, the manifest.
- `app/`, the application's files.
- `packages/`, with a ZIP archive of each dependency. These are stored as they are, so that a build needn't compress
  them again.

Each Python file has its bytecode in `__pycache__`. The same input always gives the same bytes.
"""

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


def create(handler: Handler, files: dict[str, bytes], packages: Packages) -> bytes:
    manifest = {
        "format": FORMAT,
        "module": handler.module,
        "file": handler.file,
        "import_paths": handler.import_paths,
        "left_out": packages.left_out,
    }
    compressed = {MANIFEST: json.dumps(manifest).encode()} | {f"app/{path}": content for path, content in files.items()}
    return pack(compressed, stored={f"packages/{archive.name}": archive.read_bytes() for archive in packages.archives})


def pack(compressed: dict[str, bytes], stored: dict[str, bytes]) -> bytes:
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as archive:
        for files, method in ((compressed, zipfile.ZIP_DEFLATED), (stored, zipfile.ZIP_STORED)):
            for path in sorted(files):
                member = zipfile.ZipInfo(path)
                member.external_attr = 0o644 << 16
                archive.writestr(member, files[path], method)
    return buffer.getvalue()


def source_of(bundle: Path) -> str | None:
    """Returns the handler's file that a bundle was made from, or None if the file isn't a bundle."""
    try:
        with zipfile.ZipFile(bundle) as archive:
            return json.loads(archive.read(MANIFEST))["file"]
    except (zipfile.BadZipFile, KeyError, ValueError):
        return None


def bytecode_path(source: str) -> str:
    path = PurePosixPath(source)
    return str(path.parent / f"__pycache__/{path.stem}.cpython-314.pyc")

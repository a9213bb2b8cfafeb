"""Finds the files of a script. `guest-sdk/python/bundler/bundle.py` describes the format of a bundle."""

import json
import zipfile
from typing import NamedTuple

from wit_world.imports import source

from ..files import archive
from .errors import LoadError

MANIFEST = "jobq.json"
FORMAT = 1

# The module of a script that isn't bundled. Its file's name could be that of a module which it imports.
SCRIPT_MODULE = "handler"


class Contents(NamedTuple):
    # The name of the handler's module, and the absolute path of its file.
    module: str
    path: str
    # The directories that have the project's modules.
    import_paths: list[str]
    # As in `jobq_runtime.extensions`.
    left_out: dict[str, str]
    # As `archive.mount_groups` takes them.
    groups: dict[str, bytes]


def read(offset: int, size: int) -> bytes:
    """Reads from the script's file."""
    parts = []
    while size and (part := source.read(offset, size)):
        parts.append(part)
        offset += len(part)
        size -= len(part)
    return b"".join(parts)


def contents_of(file_name: str) -> Contents:
    size = source.size()
    if file_name.endswith(".py"):
        path = f"{archive.PROJECT}/{file_name}"
        extent = archive.Extent(0, size, size, is_compressed=False)
        return Contents(SCRIPT_MODULE, path, [], {}, archive.pack_groups({path: extent}))

    try:
        members = dict(archive.members(read, 0, size))
        manifest = json.loads(archive.extract(read, members[MANIFEST]))
    except (zipfile.BadZipFile, KeyError):
        raise LoadError("it is incomplete, or isn't a bundle from `jobq plugin build`") from None
    if manifest["format"] != FORMAT:
        raise LoadError("it was bundled by another version of jobq; run `jobq plugin build` again")

    import_paths = [f"{archive.PROJECT}/{path}".removesuffix("/.") for path in manifest["import_paths"]]
    groups = archive.pack_groups(extents_by_path(members))
    return Contents(manifest["module"], f"{archive.PROJECT}/{manifest['file']}", import_paths, manifest["left_out"], groups)


def extents_by_path(members: dict[str, archive.Extent]) -> dict[str, archive.Extent]:
    extents = {}
    for name, extent in members.items():
        directory, _, file = name.partition("/")
        if directory == "app":
            extents[f"{archive.PROJECT}/{file}"] = extent
        if directory == "packages":
            for file, inner in archive.members(read, extent.offset, extent.size):
                extents[f"{archive.DEPENDENCIES}/{file}"] = inner
    return extents

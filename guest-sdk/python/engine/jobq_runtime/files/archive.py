"""The embedded files. They stay compressed in ZIP archives: the engine's in its memory, and a bundle in the host's.

This module runs before imports work, so it can use only modules that are built in or already loaded.
"""

import io
import marshal
import struct
import zipfile
import zlib
from collections.abc import Callable, Iterator
from typing import NamedTuple

PROJECT = "/jobq/app"
DEPENDENCIES = "/jobq/site-packages"
# The packages that the engine contains.
PACKAGES = "/jobq/packages"
STANDARD_LIBRARY = "/python"

# All paths below these are embedded or don't exist.
ROOTS = ("/jobq/", "/python/", "/usr/share/zoneinfo/")

# The fixed part of a ZIP file's local header. It ends with the lengths of the name and of the extra field.
LOCAL_HEADER = struct.Struct("<26xHH")

# Returns the bytes at an offset of an archive, given their number.
Read = Callable[[int, int], bytes]


class Extent(NamedTuple):
    """Where a file is in its archive."""

    offset: int
    stored_size: int
    size: int
    is_compressed: bool


# By absolute path.
files: dict[str, tuple[Read, Extent]] = {}
# By absolute path: the names in the directory.
directories: dict[str, dict[str, None]] = {}
# The files that nobody has asked for yet, by their `group_of`. An entry in `files` is much larger, and every attempt
# would have to copy it.
packed_groups: dict[str, tuple[Read, bytes]] = {}


class Window(io.RawIOBase):
    """A part of an archive as a file."""

    def __init__(self, read: Read, start: int, size: int) -> None:
        self._read = read
        self._start = start
        self._size = size
        self._position = 0

    def seek(self, offset: int, whence: int = io.SEEK_SET) -> int:
        position = offset + (0, self._position, self._size)[whence]
        if position < 0:
            raise OSError("cannot seek before the start of the file")
        self._position = position
        return position

    def read(self, size: int = -1) -> bytes:
        left = max(self._size - self._position, 0)
        data = bytes(self._read(self._start + self._position, left if size < 0 else min(size, left)))
        self._position += len(data)
        return data


def members(read: Read, start: int, size: int) -> Iterator[tuple[str, Extent]]:
    """Lists the files of the ZIP archive that has `size` bytes at `start`. Raises BadZipFile if it isn't one."""
    for member in zipfile.ZipFile(Window(read, start, size), metadata_encoding="utf-8").infolist():
        header = start + member.header_offset
        offset = header + LOCAL_HEADER.size + sum(LOCAL_HEADER.unpack(read(header, LOCAL_HEADER.size)))
        if not member.is_dir():
            is_compressed = member.compress_type != zipfile.ZIP_STORED
            yield member.filename, Extent(offset, member.compress_size, member.file_size, is_compressed)


def mount_memory(content) -> None:
    """Adds the files of a ZIP archive whose names are relative to the root."""
    view = memoryview(content)

    def read(offset: int, size: int) -> memoryview:
        return view[offset : offset + size]

    for name, extent in members(read, 0, len(view)):
        add(f"/{name}", read, extent)


def pack_groups(extents: dict[str, Extent]) -> dict[str, bytes]:
    """Converts files, by their absolute paths, to the argument of `mount_groups`."""
    groups: dict[str, list] = {}
    for path, extent in extents.items():
        groups.setdefault(group_of(path), []).append((path, *extent))
    return {group: zlib.compress(marshal.dumps(entries)) for group, entries in groups.items()}


def mount_groups(read: Read, groups: dict[str, bytes]) -> None:
    for group, entries in groups.items():
        packed_groups[group] = (read, entries)
        link(group)


def group_of(path: str) -> str:
    """Returns the top-level package or file that a path belongs to, such as /jobq/site-packages/requests."""
    return "/".join(path.split("/", 4)[:4])


def unpack_group_of(path: str) -> None:
    """Call this before looking for `path` in `files` or `directories`."""
    if packed_groups and (group := packed_groups.pop(group_of(path), None)):
        read, entries = group
        for file, *extent in marshal.loads(zlib.decompress(entries)):
            add(file, read, Extent(*extent))


def add(path: str, read: Read, extent: Extent) -> None:
    files[path] = (read, extent)
    link(path)


def link(path: str) -> None:
    parent, _, name = path.rpartition("/")
    if parent and parent not in directories:
        directories[parent] = {}
        link(parent)
    if parent:
        directories[parent][name] = None


def is_file(path: str) -> bool:
    unpack_group_of(path)
    return path in files


def is_directory(path: str) -> bool:
    unpack_group_of(path)
    return path in directories


def size_of(path: str) -> int:
    _, extent = files[path]
    return extent.size


def content_of(path: str) -> bytes:
    unpack_group_of(path)
    return extract(*files[path])


def extract(read: Read, extent: Extent) -> bytes:
    stored = read(extent.offset, extent.stored_size)
    return zlib.decompress(stored, -zlib.MAX_WBITS, extent.size) if extent.is_compressed else bytes(stored)


def is_library(path: str) -> bool:
    """Whether a file belongs to a package from PyPI."""
    return path.startswith((DEPENDENCIES, PACKAGES)) and not path.startswith(f"{PACKAGES}/jobq")

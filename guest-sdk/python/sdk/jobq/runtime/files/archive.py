"""The embedded files, which are kept compressed in memory.

An archive consists of the contents, then a JSON index of `path: [offset, compressed size, size]`, then the offset of
the index as four bytes. The index and each content are compressed with zlib.

This module runs before imports work, so it can use only modules that are built in or already loaded.
"""

import array
import json
import zlib

PROJECT = "/jobq/app"
DEPENDENCIES = "/jobq/site-packages"
STANDARD_LIBRARY = "/python"

# All paths below these are embedded or don't exist.
ROOTS = ("/jobq/", "/python/", "/usr/share/zoneinfo/")

# By absolute path: the archive, the offset, the compressed size and the size.
files: dict[str, tuple[memoryview, int, int, int]] = {}
# By absolute path: the names in the directory.
directories: dict[str, list[str]] = {}


def allocate(size: int) -> tuple[array.array, int]:
    """Returns a buffer for an archive and its address, to which the build writes."""
    buffer = array.array("B", [0]) * size
    return buffer, buffer.buffer_info()[0]


def add(buffer: array.array) -> None:
    archive = memoryview(buffer)
    index = json.loads(zlib.decompress(archive[int.from_bytes(archive[-4:], "little") : -4]))
    for path, location in index.items():
        files[path] = (archive, *location)
        link(path)


def link(path: str) -> None:
    parent, _, name = path.rpartition("/")
    if parent and parent not in directories:
        directories[parent] = []
        link(parent)
    if parent:
        directories[parent].append(name)


def size_of(path: str) -> int:
    return files[path][3]


def content_of(path: str) -> bytes:
    archive, offset, compressed_size, size = files[path]
    return zlib.decompress(archive[offset : offset + compressed_size], bufsize=size)

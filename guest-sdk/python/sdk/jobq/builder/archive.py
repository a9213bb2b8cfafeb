"""Packs files in the format that `jobq.runtime.files.archive` reads."""

import json
import zlib
from pathlib import Path, PurePosixPath


def pack(files: dict[str, bytes]) -> bytes:
    """Packs contents by their absolute path in the guest."""
    index, contents = {}, bytearray()
    for path, content in files.items():
        compressed = zlib.compress(content)
        index[path] = (len(contents), len(compressed), len(content))
        contents += compressed
    compressed_index = zlib.compress(json.dumps(index).encode())
    return bytes(contents + compressed_index + len(contents).to_bytes(4, "little"))


def read_tree(directory: Path, guest_directory: str) -> dict[str, bytes]:
    """Reads the files below `directory`, by their path below `guest_directory`."""
    return {
        f"{guest_directory}/{path.relative_to(directory).as_posix()}": path.read_bytes()
        for path in sorted(directory.rglob("*"))
        if path.is_file() and "__pycache__" not in path.relative_to(directory).parts
    }


def cached_bytecode(bytecode: dict[str, bytes]) -> dict[str, bytes]:
    """Moves bytecode from the path of its source to where the guest's import system looks for it."""
    paths = {PurePosixPath(path): code for path, code in bytecode.items()}
    return {f"{path.parent}/__pycache__/{path.stem}.cpython-314.pyc": code for path, code in paths.items()}

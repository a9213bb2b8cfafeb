"""Directories of build results that are reused until their inputs change."""

import fcntl
import hashlib
import shutil
import zlib
from collections.abc import Callable
from pathlib import Path


def digest(*inputs: bytes) -> str:
    return hashlib.sha256(b"".join(hashlib.sha256(each).digest() for each in inputs)).hexdigest()[:16]


def ensure(directory: Path, key: str, fill: Callable[[Path], None], outputs: list[Path]) -> None:
    """Empties `directory` and calls `fill`, unless that has succeeded for `key` and its `outputs` are intact.

    Concurrent builds wait for each other.
    """

    def fingerprint() -> bytes:
        return repr([key, *(zlib.crc32(output.read_bytes()) for output in outputs)]).encode()

    directory.parent.mkdir(parents=True, exist_ok=True)
    stamp = directory / "key"
    with directory.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if all(path.is_file() for path in (stamp, *outputs)) and stamp.read_bytes() == fingerprint():
            return
        shutil.rmtree(directory, ignore_errors=True)
        directory.mkdir()
        fill(directory)
        stamp.write_bytes(fingerprint())

"""Directories of build results that are reused until their inputs change."""

import fcntl
import hashlib
import shutil
from collections.abc import Callable
from pathlib import Path


def digest(*inputs: bytes) -> str:
    return hashlib.sha256(b"".join(hashlib.sha256(each).digest() for each in inputs)).hexdigest()[:16]


def ensure(directory: Path, key: str, fill: Callable[[Path], None]) -> None:
    """Empties `directory` and calls `fill`, unless that has already succeeded for `key`. Concurrent builds wait."""
    directory.parent.mkdir(parents=True, exist_ok=True)
    stamp = directory / "key"
    with directory.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if stamp.exists() and stamp.read_text() == key:
            return
        shutil.rmtree(directory, ignore_errors=True)
        directory.mkdir()
        fill(directory)
        stamp.write_text(key)

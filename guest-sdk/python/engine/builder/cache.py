"""Directories of build results, which are named after their inputs."""

import hashlib
import shutil
from collections.abc import Callable
from pathlib import Path


def digest(*inputs: bytes) -> str:
    return hashlib.sha256(b"".join(hashlib.sha256(each).digest() for each in inputs)).hexdigest()[:16]


def ensure(directory: Path, fill: Callable[[Path], None]) -> Path:
    """Returns `directory`. If it doesn't exist, `fill` first writes its files, and they appear all at once."""
    if not directory.exists():
        partial = directory.with_name(f"{directory.name}.partial")
        shutil.rmtree(partial, ignore_errors=True)
        partial.mkdir(parents=True)
        fill(partial)
        partial.rename(directory)
    return directory

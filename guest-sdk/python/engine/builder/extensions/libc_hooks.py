"""Builds the engine's own extension module."""

from pathlib import Path

from .. import ENGINE
from .compiler import Compiler

SOURCE = ENGINE / "libc_hooks.c"


def build(work: Path) -> dict[str, Path]:
    return Compiler(work, []).extension("_libc_hooks", [SOURCE], [], [])

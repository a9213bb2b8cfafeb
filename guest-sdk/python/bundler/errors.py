"""What goes wrong in a build."""

import os
import tomllib
from pathlib import Path


class BuildError(Exception):
    """The application can't be bundled. The message is for the user."""


def shown(path: Path) -> str:
    """Returns a path as messages show it: relative to the current directory."""
    return os.path.relpath(path)


def read_toml(path: Path) -> dict:
    try:
        return tomllib.loads(path.read_text(encoding="utf-8-sig"))
    except (tomllib.TOMLDecodeError, UnicodeDecodeError) as error:
        raise BuildError(f"{shown(path)} is invalid: {error}") from None

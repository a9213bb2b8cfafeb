"""Turns a project into a component.

componentize-py takes many seconds, so it runs once per machine, to make an interpreter without a project (`base`). A
build then starts that interpreter (`guest`), copies the files into its memory (`archive`), imports as much as is safe
to import ahead of time (`preload`), and saves the memory as the initial memory of a new component (`snapshot`).
"""

import tomllib
from pathlib import Path


class BuildError(Exception):
    """The project can't be built. The message is for the user."""


def read_toml(path: Path) -> dict:
    """A missing file counts as empty."""
    try:
        return tomllib.loads(path.read_text(encoding="utf-8")) if path.exists() else {}
    except tomllib.TOMLDecodeError as error:
        raise BuildError(f"{path.name} is invalid: {error}") from None

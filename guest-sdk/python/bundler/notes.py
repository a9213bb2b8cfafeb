"""Prints the notes and warnings of a build."""

import json
import sys
from pathlib import Path


class Notes:
    """With `only_new`, it omits those of the previous build, which `file` holds. `jobq dev` builds on every save."""

    def __init__(self, file: Path, only_new: bool) -> None:
        self._file = file
        self._known = json.loads(file.read_text()) if only_new and file.exists() else []
        self._current: list[str] = []

    def show(self, text: str) -> None:
        self._current.append(text)
        if text not in self._known:
            print(text, file=sys.stderr)

    def save(self) -> None:
        partial = self._file.with_suffix(".partial")
        partial.write_text(json.dumps(self._current))
        partial.replace(self._file)

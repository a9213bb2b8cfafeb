"""The variables of the process and of its env file, and the `${NAME}` references to them.

The rules are those of the `jobq` command, which dotenv libraries don't share.
"""

import re
from collections.abc import Mapping
from pathlib import Path

_REFERENCE = re.compile(r"\$\$\{|\$\{(?:([A-Za-z_]\w*)(?::-((?:(?!\$\{)[^}])*))?\})?", re.ASCII)
_BLANK_LINES = re.compile(r"(?:\s|#[^\n]*)*")
_NAME = r"(?:export )?[ \t]*(?P<name>[\w.-]+)[ \t]*="
_QUOTED = r"""[ \t]*(?:'(?P<single>[^']*)'|"(?P<double>(?:[^"\\]|\\.)*)")[ \t]*(?:#[^\n]*)?"""
_BARE = r"""(?![ \t]*['"])(?P<bare>[^\n]*?)(?:[ \t]#[^\n]*)?"""
_ASSIGNMENT = re.compile(rf"{_NAME}(?:{_QUOTED}|{_BARE})(?:\n|\Z)", re.ASCII | re.DOTALL)
_ESCAPES = {"n": "\n", "r": "\r", "t": "\t", '"': '"', "\\": "\\"}


class UsageError(Exception):
    """A problem with the command line or the application."""


class Variables:
    def __init__(self, of_process: Mapping[str, str]) -> None:
        self._of_process = dict(of_process)
        # The file is often shared with an application, so a value that can't be expanded only fails when it is used.
        self._of_file: dict[str, str | UsageError] = {}

    def read(self, file: Path) -> None:
        """Adds the variables of an env file. They don't replace those of the process."""
        try:
            self._add_lines(file.read_bytes().decode("utf-8-sig").replace("\r\n", "\n"))
        except (OSError, ValueError) as error:
            raise UsageError(f"cannot read the variables in {file}: {error}") from None

    def get(self, name: str) -> str | None:
        return self._of_process[name] if name in self._of_process else self.in_file(name)

    def in_file(self, name: str) -> str | None:
        """Returns the value that the env file gives a variable, even if the process has another."""
        value = self._of_file.get(name)
        if isinstance(value, UsageError):
            raise value
        return value

    def added(self) -> dict[str, str]:
        """Returns the variables that only the env file sets, except for those that can't be expanded."""
        entries = self._of_file.items()
        return {name: value for name, value in entries if isinstance(value, str) and name not in self._of_process}

    def names(self) -> list[str]:
        return [*self._of_process, *self._of_file]

    def expand(self, text: str) -> str:
        """Replaces each `${NAME}` and `${NAME:-default}`, and each `$${` with `${`."""
        return _REFERENCE.sub(self._resolve, text)

    def _resolve(self, reference: re.Match[str]) -> str:
        name, default = reference.groups()
        if reference[0] == "$${":
            return "${"
        if name is None:
            raise UsageError(
                "`${` must begin `${NAME}` or `${NAME:-default}`; write `$${` for the characters themselves"
            )
        value = self.get(name)
        if default is not None:
            return value or default
        if value is None:
            raise UsageError(f"the variable {name} is not set")
        return value

    def _add_lines(self, text: str) -> None:
        position = _skip_blank_lines(text, 0)
        while position < len(text):
            assignment = _ASSIGNMENT.match(text, position)
            if assignment is None:
                line = text.count("\n", 0, position) + 1
                raise ValueError(f"line {line} is not NAME=value, or its quotes don't match")
            self._of_file[assignment["name"]] = self._value_of(assignment)
            position = _skip_blank_lines(text, assignment.end())

    def _value_of(self, assignment: re.Match[str]) -> str | UsageError:
        if assignment["single"] is not None:
            return assignment["single"]
        if assignment["double"] is not None:
            value = re.sub(r"(?s)\\(.)", lambda escape: _ESCAPES.get(escape[1], escape[0]), assignment["double"])
        else:
            value = assignment["bare"].strip()
        try:
            return self.expand(value)
        except UsageError as error:
            return UsageError(f"{assignment['name']} in the env file cannot be expanded: {error}")


def _skip_blank_lines(text: str, position: int) -> int:
    blank = _BLANK_LINES.match(text, position)
    return blank.end() if blank else position

"""The variables of the process and of its env file, and the `${NAME}` references to them.

The rules are those of the `jobq` command, which dotenv libraries don't share.
"""

import re
from collections.abc import Mapping
from pathlib import Path

from .env_syntax import Flaw, Statement, parse_statements
from .text_file import INVALID_BYTE, read_lossy_text

_REFERENCE = re.compile(r"\$\$\{|\$\{(?:([A-Za-z_]\w*)(?::-((?:(?!\$\{)[^}])*))?\})?", re.ASCII)

# What dotenvx or SOPS leaves in a file that it has encrypted.
_CIPHERTEXT = re.compile(r"encrypted:[A-Za-z0-9+/=]{80,}|ENC\[AES256_GCM,.*\]", re.DOTALL)

_MAX_FILE_MEBIBYTES = 1

# The most characters that references may insert into one value, and into all the values of one file.
_MAX_VALUE = 1 << 20
_MAX_TOTAL = 16 << 20


class UsageError(Exception):
    """A problem with the command line or the application."""


class _LineError(UsageError):
    """A line of the env file can't be understood or expanded."""

    def __init__(self, line: int, message: str) -> None:
        super().__init__(message)
        self.line = line


class Variables:
    def __init__(self, of_process: Mapping[str, str]) -> None:
        self._of_process = dict(of_process)
        # The file is often shared with an application, so a line that is invalid only fails when its variable is used.
        self._of_file: dict[str, str | _LineError] = {}
        # Why `.env` can't be read, if it can't.
        self._unreadable: str | None = None
        # The characters that references have inserted into the file that is being expanded.
        self._inserted = 0

    def read(self, file: Path) -> None:
        """Adds the variables of an env file. They don't replace those of the process."""
        try:
            self._add_lines(file)
        except (OSError, ValueError) as error:
            raise UsageError(f"cannot read the variables in `{file}`: {error}") from None

    def read_default(self, file: Path) -> None:
        """Like `read`, for `.env`. It may be for the application's eyes only, so a failure waits until it matters."""
        try:
            if not file.is_file():
                raise ValueError("it is not a regular file")
            self._add_lines(file)
        except (OSError, ValueError) as error:
            self._unreadable = f"cannot read the variables in `{file}`: {error}"

    def warning(self) -> str | None:
        """Says which variables of the env file the process doesn't get, if there are any."""
        if self._unreadable is not None:
            return f"{self._unreadable}; continuing without them"
        missing = (value for name, value in self._of_file.items() if name not in self._of_process)
        lines = sorted({value.line for value in missing if isinstance(value, _LineError)})
        if not lines:
            return None
        return f"ignoring the lines of the env file that cannot be understood or expanded: {', '.join(map(str, lines))}"

    def get_needed(self, name: str) -> str | None:
        """Like `get`, for a variable that the settings name. Also fails if only an unreadable file could have it."""
        value = self.get(name)
        if value is None and self._unreadable is not None:
            raise UsageError(f"its variable is not in the environment, and jobq {self._unreadable}")
        return value

    def get(self, name: str) -> str | None:
        return self._of_process[name] if name in self._of_process else self.in_file(name)

    def in_file(self, name: str) -> str | None:
        """Returns the value that the env file gives a variable, even if the process has another."""
        value = self._of_file.get(name)
        if isinstance(value, UsageError):
            raise value.with_traceback(None)
        return value

    def added(self) -> dict[str, str]:
        """Returns the variables that only the env file sets, except for those whose lines are invalid."""
        entries = [(name, value) for name, value in self._of_file.items() if name not in self._of_process]
        return {name: value for name, value in entries if isinstance(value, str) and "\0" not in value}

    def names(self) -> list[str]:
        return [*self._of_process, *self._of_file]

    def expand(self, text: str) -> str:
        """Replaces each `${NAME}` and `${NAME:-default}`, and each `$${` with `${`."""
        parts = []
        inserted = 0
        end = 0
        for reference in _REFERENCE.finditer(text):
            value = self._resolve(reference)
            inserted += len(value)
            if inserted > _MAX_VALUE:
                raise UsageError("the value is larger than 1 MiB")
            parts += [text[end : reference.start()], value]
            end = reference.end()
        if self._inserted + inserted > _MAX_TOTAL:
            raise UsageError("the references in this file add up to more than 16 MiB")
        self._inserted += inserted
        return "".join(parts) + text[end:]

    def _resolve(self, reference: re.Match[str]) -> str:
        name, default = reference.groups()
        if reference[0] == "$${":
            return "${"
        if name is None:
            raise UsageError(
                "`${` must begin `${NAME}` or `${NAME:-default}`; write `$${` for the characters themselves"
            )
        value = self.get_needed(name)
        if default is not None:
            return value or default
        if value is None:
            raise UsageError(f"the variable {name} is not set")
        return value

    def _add_lines(self, file: Path) -> None:
        text = read_lossy_text(file, _MAX_FILE_MEBIBYTES)
        if not text and file.is_fifo():
            raise ValueError("the pipe is empty; check the command that writes to it")
        lines = text.replace("\r\n" if "\n" in text else "\r", "\n")
        statements = [statement for statement in parse_statements(lines) if statement.name]
        if all(statement.flaw for statement in statements):
            if "\0" in text:
                raise ValueError("it is not UTF-8 text; save it as UTF-8")
            if text.lstrip().startswith("{"):
                raise ValueError("it is JSON; write each variable as NAME=value")

        for statement in statements:
            if statement.replaces_value() or statement.name not in self._of_file:
                self._of_file[statement.name] = self._value_of(statement, file)
        self._inserted = 0

    def _value_of(self, statement: Statement, file: Path) -> str | _LineError:
        place = f"{statement.name} on line {statement.line} of `{file}`"
        if statement.flaw is not None:
            return _LineError(statement.line, f"{place} {statement.flaw.value}")
        if INVALID_BYTE.search(statement.value):
            return _LineError(statement.line, f"{place} {Flaw.NOT_TEXT.value}")
        if _CIPHERTEXT.fullmatch(statement.value):
            return _LineError(statement.line, f"{place} {Flaw.ENCRYPTED.value}")
        try:
            return statement.value if statement.is_literal else self.expand(statement.value)
        except _LineError as error:
            return error
        except UsageError as error:
            return _LineError(statement.line, f"{place} cannot be expanded: {error}")

"""Splits an env file into statements, as the `jobq` command does.

The file may belong to an application whose loader has other rules. A line that breaks ours therefore only spoils its
own variable, and any that it may be a part of.
"""

import re
from dataclasses import dataclass
from enum import Enum

# Concatenated files have a byte order mark at the start of each.
_LINE = re.compile(r"[^\s\ufeff][^\n]*")
_ASSIGNMENT = re.compile(r"(?:export[ \t]+)?([\w.-]+)[ \t]*=(.*)", re.ASCII)
_MENTION = re.compile(
    r"(?:(?:export|set|setenv|declare|typeset|readonly|ENV|-[^ \t]*)[ \t]+)*+(?:\$env:)?([\w.-]+)[ \t]*([=:+]?)",
    re.ASCII,
)
_QUOTED = re.compile(r"""(?:'([^']*)'|"((?:[^"\\]|\\.)*+)")[^\S\n]*(?:#[^\n]*)?(?=\n|\Z)""", re.DOTALL)
_ESCAPES = {"n": "\n", "r": "\r", "t": "\t", '"': '"', "\\": "\\"}


class Flaw(Enum):
    """Why a statement gives its variable no value. Each message continues "NAME on line 1 of `.env`"."""

    NO_VALUE = "has no value; write NAME=value"
    OTHER_SYNTAX = "is not written as NAME=value"
    QUOTES = 'has quotes that don\'t match; write a quote inside a value as in "it\'s" or "a \\"b\\""'
    CONTINUED = "continues on the next line; put its value in single or double quotes"
    INSIDE = "is inside the quotes of an earlier line"
    NOT_TEXT = "is not UTF-8; save the file as UTF-8"
    ENCRYPTED = "is encrypted; decrypt the file, for example into a pipe for `--env-file`"


@dataclass
class Statement:
    """One `NAME=value`, or one line of anything else."""

    # The number of its first line, starting at 1.
    line: int
    text: str
    # The variable that it sets or seems to set.
    name: str = ""
    # The part of its value that is written on its first line.
    opening: str = ""
    value: str = ""
    # Whether the value is in single quotes, and so has no references.
    is_literal: bool = False
    flaw: Flaw | None = None

    def replaces_value(self) -> bool:
        """Returns whether it is meant to replace an earlier value. `export NAME`, for example, isn't."""
        return self.flaw not in (Flaw.NO_VALUE, Flaw.INSIDE)

    def is_stray(self) -> bool:
        """Returns whether it is neither a comment nor an assignment."""
        return self.flaw in (Flaw.NO_VALUE, Flaw.OTHER_SYNTAX)


def parse_statements(text: str) -> list[Statement]:
    """Parses `text`, whose lines end with a line feed."""
    statements = []
    line = 1
    position = 0
    while first := _LINE.search(text, position):
        line += text.count("\n", position, first.start())
        statement = _parse_statement(text, first, line)
        line += statement.text.count("\n")
        position = first.start() + len(statement.text)
        statements.append(statement)
    for index in range(len(statements)):
        _find_continuation(statements, index)
    return statements


def _parse_statement(text: str, first: re.Match[str], line: int) -> Statement:
    if first[0].startswith("#"):
        return Statement(line, first[0])

    assignment = _ASSIGNMENT.match(first[0])
    if assignment is None:
        # Windows PowerShell's `>>` appends UTF-16, which has a NUL beside each letter.
        mention = _MENTION.match(first[0].replace("\0", ""))
        name, sign = mention.groups() if mention else ("", "")
        return Statement(line, first[0], name, flaw=Flaw.OTHER_SYNTAX if sign else Flaw.NO_VALUE)

    name, written = assignment.groups()
    opening = written.lstrip(" \t")
    if not opening.startswith(("'", '"')):
        value = re.split(r"[ \t]#", written, maxsplit=1)[0].strip()
        return Statement(line, first[0], name, value, value)

    quoted = _QUOTED.match(text, first.end() - len(opening))
    if quoted is None:
        return Statement(line, first[0], name, opening, flaw=Flaw.QUOTES)
    whole = text[first.start() : quoted.end()]
    single, double = quoted.groups()
    if single is not None:
        return Statement(line, whole, name, opening, single, is_literal=True)
    value = re.sub(r"(?s)\\(.)", lambda escape: _ESCAPES.get(escape[1], escape[0]), double)
    return Statement(line, whole, name, opening, value)


def _find_continuation(statements: list[Statement], index: int) -> None:
    """Marks a value that was meant to span lines, so that neither its first line nor an assignment inside it is used.

    Only a stray line shows that intention, because a password may start with any character.
    """
    statement = statements[index]
    if statement.flaw is Flaw.QUOTES:
        inside = _until_closing_quote(statements, index)
        if inside and inside[-1].is_stray():
            _mark_inside(inside)
    elif statement.flaw is None and statement.opening.startswith("`"):
        inside = _until_closing_quote(statements, index)
        if any(other.is_stray() for other in inside):
            _mark_inside(inside)
            statement.flaw = Flaw.CONTINUED
    elif statement.flaw is None and _opens_block(statement.opening):
        # The line after `-----BEGIN` may end with `=`, and so pass for an assignment.
        following = statements[index + 1 : index + 3]
        if any(other.is_stray() for other in following):
            statement.flaw = Flaw.CONTINUED


def _until_closing_quote(statements: list[Statement], index: int) -> list[Statement]:
    """Returns the statements up to the one that closes a value's quote, unless its own line does or none does."""
    opening = statements[index].opening
    quote = opening[0]
    if quote in opening[1:]:
        return []
    for last in range(index + 1, len(statements)):
        if quote in statements[last].text:
            return statements[index + 1 : last + 1]
    return []


def _mark_inside(statements: list[Statement]) -> None:
    for statement in statements:
        statement.flaw = Flaw.INSIDE


def _opens_block(value: str) -> bool:
    """Returns whether `value` is only the start of some JSON or of a PEM file."""
    return (
        (value.startswith("{") and not value.endswith("}"))
        or (value.startswith("[") and not value.endswith("]"))
        or (value.startswith("-----BEGIN") and "-----END" not in value)
    )

"""Reads exceptions that the application has raised."""

import builtins
from collections.abc import Iterator
from typing import Any

# Python 3.10 has no exception groups.
_GROUP: Any = getattr(builtins, "BaseExceptionGroup", ())


def leaves_of(error: BaseException) -> Iterator[BaseException]:
    """Yields `error` or, if it is a group, the exceptions in it and in the groups that it contains."""
    if not isinstance(error, _GROUP):
        yield error
        return
    for member in error.exceptions:
        yield from leaves_of(member)


def text_of(error: BaseException) -> str:
    """Returns the exception's text, or "" if its `__str__` raises, so that the original exception isn't replaced."""
    try:
        return str(error)
    except Exception:
        return ""

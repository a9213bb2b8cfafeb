"""Reads exceptions that the application has raised."""

from collections.abc import Iterator


def leaves_of(error: BaseException) -> Iterator[BaseException]:
    """Yields `error` or, if it is a group, the exceptions in it and in the groups that it contains."""
    if not isinstance(error, BaseExceptionGroup):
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

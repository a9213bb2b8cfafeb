"""Exception groups, which Python 3.10 lacks."""

import builtins
from collections.abc import Iterator
from typing import Any

_GROUP: Any = getattr(builtins, "BaseExceptionGroup", ())


def leaves_of(error: BaseException) -> Iterator[BaseException]:
    """Yields `error` or, if it is a group, the exceptions in it and in the groups that it contains."""
    if not isinstance(error, _GROUP):
        yield error
        return
    for member in error.exceptions:
        yield from leaves_of(member)

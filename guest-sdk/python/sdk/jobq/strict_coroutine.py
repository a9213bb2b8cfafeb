"""A coroutine that can't be mistaken for its result."""

import inspect
import sys
from collections.abc import Callable, Coroutine, Generator
from typing import Any


class StrictCoroutine(Coroutine[Any, Any, Any]):
    """Raises the error that `misuse` returns if it is tested or compared. A plain coroutine would just be true."""

    def __init__(self, coroutine: Coroutine[Any, Any, Any], misuse: Callable[[], BaseException]) -> None:
        self._coroutine = coroutine
        self._misuse = misuse

    def __await__(self) -> Generator[Any, None, Any]:
        return self._coroutine.__await__()

    def send(self, value: Any) -> Any:
        return self._coroutine.send(value)

    def throw(self, *error: Any) -> Any:  # type: ignore[override]
        return self._coroutine.throw(*error)

    def close(self) -> None:
        self._coroutine.close()

    def __bool__(self) -> bool:
        # asyncio tests a task's coroutine when it formats the task.
        if sys._getframe(1).f_globals.get("__name__") == "asyncio.base_tasks":
            return True
        raise self._misuse()

    def __eq__(self, other: object) -> bool:
        if not inspect.isawaitable(other):
            raise self._misuse()
        return self is other

    def __hash__(self) -> int:
        return id(self)

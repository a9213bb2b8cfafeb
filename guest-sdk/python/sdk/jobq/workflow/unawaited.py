"""Finds the async steps and waits that the handler has created, and then forgotten to await."""

import asyncio
import inspect
from collections.abc import Coroutine
from typing import Any, TypeVar

T = TypeVar("T")


class Unawaited:
    def __init__(self) -> None:
        self._names: dict[Coroutine[Any, Any, Any], str] = {}

    def add(self, name: str, coroutine: Coroutine[Any, Any, T]) -> Coroutine[Any, Any, T]:
        self._names[coroutine] = name
        return coroutine

    def first(self, is_final: bool) -> str | None:
        """Returns the name of a step or wait that hasn't been awaited, closed or cancelled.

        A task that hasn't started counts as awaiting its coroutine, unless `is_final` says that the handler has
        returned.
        """
        for coroutine, name in list(self._names.items()):
            if inspect.getcoroutinestate(coroutine) != inspect.CORO_CREATED:
                del self._names[coroutine]
                continue
            task = _task_of(coroutine)
            if task is None or (is_final and not task.cancelling()):
                return name
        return None


def _task_of(coroutine: Coroutine[Any, Any, Any]) -> Any:
    if asyncio._get_running_loop() is None:
        return None
    return next((task for task in asyncio.all_tasks() if task.get_coro() is coroutine), None)

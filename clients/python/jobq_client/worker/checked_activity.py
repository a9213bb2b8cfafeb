"""Finds the tasks of an async handler that have failed without anything retrieving their exception."""

import asyncio
from collections.abc import Callable
from types import FrameType
from typing import Any

from .activity import Activity
from .scheduler import Timer


class CheckedActivity(Activity):
    """Checks the tasks and the calls in threads that the activity tracks, and any that are passed to `check`."""

    def __init__(
        self,
        add_timer: Callable[[Timer], Callable[[], None] | None],
        is_library: Callable[[FrameType], bool],
        enclosing_step: Callable[[], str | None],
    ) -> None:
        super().__init__(add_timer, is_library)
        self._enclosing_step = enclosing_step
        # The futures that are pending or have failed, each with the step that has started it.
        self._checked: dict[asyncio.Future[Any], str | None] = {}

    def add(self, future: asyncio.Future[Any], is_in_step: bool = False) -> None:
        super().add(future, is_in_step)
        self.check(future)

    def check(self, future: asyncio.Future[Any]) -> None:
        if future not in self._checked:
            self._checked[future] = self._enclosing_step()
            future.add_done_callback(self._forget_unless_failed)

    def raise_unnoticed(self, step: str | None = None) -> None:
        """Raises the first exception that nothing has retrieved from the futures of `step`, or from any future."""
        for future, owner in self._checked.items():
            if step in (None, owner) and _is_unretrieved(future):
                future.result()

    def _forget_unless_failed(self, future: asyncio.Future[Any]) -> None:
        if not _is_unretrieved(future):
            del self._checked[future]


def _is_unretrieved(future: asyncio.Future[Any]) -> bool:
    # asyncio has no public way to ask. This is the flag behind "Task exception was never retrieved".
    return getattr(future, "_log_traceback", False)

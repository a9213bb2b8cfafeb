"""How long an attempt that could end waits for its timers and connections, with which libraries send their batches.

Such a timer looks like that of an idle pool, so only those that are due soon count.
"""

import asyncio
import time
from typing import Any

from wit_world.imports import context

from . import futures, left_over
from .net import connection

MAX_SECONDS = 2


class GracePeriod:
    def __init__(self, loop: Any) -> None:
        self._loop = loop
        # When it ends, from `time.monotonic`. It begins once there is something to wait for.
        self._end: float | None = None
        self._has_seen_timer = False

    def has_timer(self) -> bool:
        """Whether a timer of this attempt is due within the period."""
        timers: list[asyncio.TimerHandle] = self._loop._scheduled
        own = [timer.when() for timer in timers if not timer.cancelled() and not left_over.is_left_over(timer)]
        return bool(own) and min(own) <= self._begin()

    def has_work(self) -> bool:
        """Whether a timer is about to fire, or a connection hasn't answered what a timer or a task has sent."""
        if self.has_timer():
            self._has_seen_timer = True
            return True
        if not any(each.awaits_reply() for each in connection.active):
            return False
        return (self._has_seen_timer or futures.has_running_own_task()) and time.monotonic() < self._begin()

    def seconds_left(self) -> float | None:
        """Returns None unless the period is under way."""
        left = 0.0 if self._end is None else self._end - time.monotonic()
        return left if left > 0 else None

    def _begin(self) -> float:
        """Returns the end."""
        if self._end is None:
            self._end = time.monotonic() + min(MAX_SECONDS, context.remaining_ms() / 2000)
        return self._end

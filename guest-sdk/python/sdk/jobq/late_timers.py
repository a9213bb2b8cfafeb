"""Keeps a timer that has lost a race from winning it in a replay.

A timer is stored if it fires while there is work that it could beat. If such a timer expires before its turn in a
replay, the work outside steps is slower than it was, so the timer is held. It can't be held forever, because it may be
the timeout of a request that hangs. If it has to fire, and the handler then misses a stored step, the attempt fails.

The Python client links to this file, so it also runs in workers.
"""

from collections.abc import Iterable

from .timer_names import is_timer_name
from .timers import MAX_TIMERS, PendingTimer, Timers

# Total seconds for which a replay may hold timers.
MAX_HOLD = 5


class LateTimers:
    def __init__(self, timers: Timers) -> None:
        self._timers = timers
        self.seconds_held = 0.0
        # The stored step that was next when a held timer last had to fire.
        self.overdue_step: str | None = None

    def can_beat_work(self, entry: PendingTimer, is_busy: bool) -> bool:
        """A timer that beats work outside steps also beats the steps that this work would lead to."""
        return is_busy or self._timers.encloses_backoff(entry)

    def may_have_lost(self, entry: PendingTimer, is_busy: bool) -> bool:
        """Whether a timer that is due before its turn may have lost to the next stored outcome."""
        # Beyond the limit, timers have fired without being stored.
        if self._timers.stored >= MAX_TIMERS:
            return entry.timer.is_timeout and is_busy
        return self.can_beat_work(entry, is_busy)

    def may_hold(self) -> bool:
        return self.seconds_held < MAX_HOLD

    def could_win_unnoticed(self, entry: PendingTimer, next_name: str) -> bool:
        """Whether firing a held timer would leave a loser that could still reach `next_name`, hiding that it lost."""
        return entry.timer.leaves_loser and not is_timer_name(next_name) and self._timers.stored < MAX_TIMERS

    def has_late_backoff(self) -> bool:
        """Whether a timeout has expired around a backoff."""
        return any(entry.timer.is_timeout and self._timers.encloses_backoff(entry) for entry in self._timers.due)


def next_step(history: Iterable[str]) -> str | None:
    """Returns the first name that isn't a timer's. Unlike a step, a timer may be needed in only some attempts."""
    return next((name for name in history if not is_timer_name(name)), None)


def missed_step(step: str) -> str:
    return (
        f"a timer expired before the handler had reached step `{step}`, which an earlier attempt reached in time; "
        "work outside steps is repeated in every attempt, so move the work that the timer limits into a step"
    )

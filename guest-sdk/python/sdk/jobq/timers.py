"""The timers that the handler has set outside its steps, and that haven't fired.

The Python client links to this file, so it also runs in workers.
"""

import contextvars
import math
import time
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Protocol

from .timer_names import TimerNames

# Each stored timer is one of the job's 1,000 steps. Beyond this many, `asyncio.sleep` is stored only if it races with a
# wait.
MAX_TIMERS = 100

# How many of a task's latest timers may be timeouts of its next step. The limit keeps setting a timer cheap.
MAX_NESTED_TIMEOUTS = 8

# Beyond this many timers, backoff detection is skipped to keep setting and firing a timer cheap.
MAX_SEARCHED = 200


class Timer(Protocol):
    """A timer of the event loop that the handler has set outside its steps."""

    # Whether it cancels or abandons other work, unlike `asyncio.sleep`.
    is_timeout: bool
    # Whether it is a timeout that leaves that work running, as in `asyncio.wait`.
    leaves_loser: bool

    def is_active(self) -> bool: ...

    def remaining(self) -> float: ...

    def fire(self) -> None:
        """Runs its callback now, and never again."""


@dataclass(eq=False)
class PendingTimer:
    name: str
    timer: Timer
    # In seconds.
    delay: float
    is_due: bool = False
    # Another name under which an earlier attempt may have stored it.
    alias: str | None = None
    # Whether a shorter sleep was already pending when it was set. If so, later sleeps don't imply backoff.
    follows_heartbeat: bool = False
    # When it was restarted, from `time.monotonic`.
    restarted_at: float = -math.inf

    def remaining(self) -> float:
        return 0 if self.is_due else max(self.timer.remaining(), self.restarted_at + self.delay - time.monotonic())

    def is_shorter_than(self, other: "PendingTimer") -> bool:
        """Measured delays are inexact, so nearly equal ones count as equal."""
        return self.delay + 0.001 < 0.9 * other.delay


# The timers that the running task has set, or has inherited from the task that started it.
_task_timers: contextvars.ContextVar[tuple[PendingTimer, ...]] = contextvars.ContextVar("task_timers", default=())


class Timers:
    def __init__(self) -> None:
        self.names = TimerNames()
        # The expired timers, in order of expiry.
        self.due: dict[PendingTimer, None] = {}
        # How many of the timers that have fired are stored, or are about to be.
        self.stored = 0
        self._by_name: dict[str, PendingTimer] = {}
        self._prune_at = 64

    def __len__(self) -> int:
        return len(self._by_name)

    def __iter__(self) -> Iterator[PendingTimer]:
        return iter(self._by_name.values())

    def __contains__(self, entry: PendingTimer) -> bool:
        return entry.name in self._by_name

    def get(self, name: str) -> PendingTimer | None:
        return self._by_name.get(name)

    def add(self, timer: Timer) -> PendingTimer:
        if len(self) > self._prune_at:
            self.prune()
        entry = PendingTimer(self.names.add(timer.is_timeout), timer, timer.remaining())
        entry.follows_heartbeat = not timer.is_timeout and self.encloses_backoff(entry)
        _task_timers.set((*self._own_without_alias(), entry)[-MAX_NESTED_TIMEOUTS:])
        self._by_name[entry.name] = entry
        return entry

    def remove(self, entry: PendingTimer) -> None:
        self._by_name.pop(entry.name, None)
        self.due.pop(entry, None)

    def clear(self) -> None:
        self._by_name.clear()
        self.due.clear()

    def prune(self) -> None:
        """Forgets the timers that were cancelled."""
        for entry in list(self):
            if not entry.timer.is_active():
                self.remove(entry)
        self._prune_at = max(64, 2 * len(self))

    def encloses_backoff(self, limit: PendingTimer) -> bool:
        """Whether `limit` may be a timeout around work that is sleeping, such as a request between retries."""
        if len(self) > MAX_SEARCHED or limit.follows_heartbeat:
            return False
        inner = (entry.timer for entry in self if limit.timer.is_timeout or entry.is_shorter_than(limit))
        return any(timer.is_active() and not timer.is_timeout for timer in inner)

    def has_timeouts(self) -> bool:
        return any(entry.timer.is_timeout and entry.timer.is_active() for entry in self)

    def own_timeouts(self) -> set[str]:
        """Returns the names of the pending timeouts of the running task."""
        return {entry.name for entry in _task_timers.get() if entry.timer.is_timeout and entry.timer.is_active()}

    def _own_without_alias(self) -> list[PendingTimer]:
        """Returns the pending timers of the running task that no step or wait has followed yet."""
        own = [entry for entry in _task_timers.get() if self.get(entry.name) is entry]
        return [entry for entry in own if entry.alias is None and entry.timer.is_active()]

    def reach(self, step: str) -> None:
        """Gives the timers that precede a step or a wait their final names, starting with the latest."""
        for entry in reversed(self._own_without_alias()):
            name, alias = self.names.finalize(entry.name, step)
            self._rename(entry, name, alias)
        self.names.follow_step(step)

    def _rename(self, entry: PendingTimer, name: str, alias: str) -> None:
        entry.name = name
        entry.alias = alias
        # This keeps the order. Of timers that are due together, the host picks the first.
        self._by_name = {each.name: each for each in self}

    def resolve_alias(self, history: dict[str, None]) -> None:
        """If the next stored outcome has the alias of a timer, makes that the timer's name."""
        stored = next(iter(history), None)
        if stored is None:
            return
        for entry in self:
            if entry.alias == stored and entry.name not in history:
                self._rename(entry, stored, entry.name)
                return

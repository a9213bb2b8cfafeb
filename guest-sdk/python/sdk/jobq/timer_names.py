"""Names timers, so that a later attempt can recognise them.

A timer is named after the latest step or wait that the handler has reached or got the outcome of, and numbered.
Outcomes are replayed in order, so the name is stable if the timer directly follows an outcome.

After work outside steps, the latest step may belong to a task that is ahead in only some attempts. So if a timer is set
just before a step, as most timeouts are, it is named after that step instead. The other name becomes an alias, in
case something comes between the timer and the step in another attempt.

Heartbeats and backoffs sleep a different number of times in each attempt. Timeouts are therefore numbered separately,
so that a stored sleep is never taken for one.

The Python client links to this file, so it also runs in workers.
"""

import asyncio
import re
from binascii import crc32
from collections import Counter
from collections.abc import Iterable
from itertools import takewhile

# The number of characters of a step's name that go into the name of a timer.
MAX_STEP_NAME = 24


def is_timer_name(name: str) -> bool:
    return name.startswith("timer:")


def has_timeout_before_next_step(history: Iterable[str]) -> bool:
    return any(re.search(r"^timer:before:|:timeout-\d+$", name) for name in takewhile(is_timer_name, history))


class TimerNames:
    def __init__(self) -> None:
        self._latest_prefix = "timer"
        self._counts: Counter[str] = Counter()
        # The timers that have just been set.
        self._new_timers: set[str] = set()

    def add(self, is_timeout: bool) -> str:
        """Returns the name of a timer that is being set."""
        name = self._next(f"{self._latest_prefix}:timeout-" if is_timeout else f"{self._latest_prefix}:")
        if loop := asyncio._get_running_loop():
            self._new_timers.add(name)
            # Two iterations are enough for a new task to start, but not for a task to return from I/O.
            loop.call_soon(loop.call_soon, self._new_timers.remove, name)
        return name

    def follow_step(self, step: str) -> None:
        """Names the next timers after this step or wait."""
        self._latest_prefix = f"timer:{_shorten(step)}"

    def follow_timer(self, timer: str) -> None:
        """Names the next timers after the same step as this timer."""
        prefix, _number = timer.rsplit(":", 1)
        self._latest_prefix = prefix.replace("timer:before:", "timer:", 1)

    def finalize(self, timer: str, step: str) -> tuple[str, str]:
        """Returns the final name and the alias of a timer, given the first step or wait that follows it."""
        before = self._next(f"timer:before:{_shorten(step)}:")
        return (before, timer) if timer in self._new_timers else (timer, before)

    def _next(self, prefix: str) -> str:
        self._counts[prefix] += 1
        return f"{prefix}{self._counts[prefix]}"


def _shorten(name: str) -> str:
    """Replaces the end of a long name with a hash, because such names often differ only in an id at their end."""
    if len(name) <= MAX_STEP_NAME:
        return name
    return f"{name[:MAX_STEP_NAME]}:{crc32(name.encode(errors='replace')):x}"

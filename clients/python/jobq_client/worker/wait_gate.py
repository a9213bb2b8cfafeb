"""Keeps the steps and waits of a blocking handler's threads apart, because a suspension would interrupt the steps."""

import asyncio
from collections.abc import AsyncIterator, Callable
from concurrent.futures import Future
from contextlib import asynccontextmanager

from .attempt import Attempt

# Seconds between checks whether the attempt is over.
CHECK_INTERVAL = 0.5

# Seconds in which a handler can react to the end of a step, by starting the next one or by failing.
REACTION_TIME = 0.05


class WaitGate:
    """Admits any number of steps, or a single wait. It is used on the `io` loop."""

    def __init__(self, attempt: Attempt, running_steps: Callable[[], list[Future[None]]]) -> None:
        """`running_steps` returns a future for the end of each step that has started."""
        self._attempt, self._running_steps = attempt, running_steps
        self._waits = asyncio.Lock()
        self._is_open = asyncio.Event()
        self._is_open.set()

    async def admit_step(self) -> None:
        await self._is_open.wait()

    @asynccontextmanager
    async def admit_wait(self) -> AsyncIterator[None]:
        """Enters once no step is running or the attempt is over. Holds back new steps until it exits."""
        async with self._waits:
            while (steps := self._running_steps()) and not self._attempt.cancel_reason:
                await asyncio.wait(map(asyncio.wrap_future, steps), timeout=CHECK_INTERVAL)
                await asyncio.sleep(REACTION_TIME)
            self._is_open.clear()
            try:
                yield
            finally:
                self._is_open.set()

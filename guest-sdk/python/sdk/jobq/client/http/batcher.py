"""Combines concurrent calls into batches, without delaying a lone call."""

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable
from typing import Generic, TypeVar

T = TypeVar("T")

MAX_IN_FLIGHT = 2
MAX_ITEMS = 500
MAX_BYTES = 256 << 10

# Callers send items above this many bytes on their own.
MAX_ITEM_BYTES = 32 << 10


class Batcher(Generic[T]):
    """Sends an item at once if few batches are in flight. Items that arrive meanwhile form the next batch.

    `send` must settle the items itself, and must not raise.
    """

    def __init__(self, send: Callable[[list[T]], Awaitable[None]]) -> None:
        self._send = send
        self._waiting: deque[tuple[T, int]] = deque()
        self._senders: set[asyncio.Task[None] | None] = set()

    def add(self, item: T, size: int) -> None:
        self._waiting.append((item, size))
        if len(self._senders) < MAX_IN_FLIGHT:
            self._senders.add(asyncio.create_task(self._drain()))

    async def _drain(self) -> None:
        try:
            while self._waiting:
                await self._send(self._take())
        finally:
            # A done callback would run later, and an item that arrived in between would find no sender.
            self._senders.discard(asyncio.current_task())

    def _take(self) -> list[T]:
        batch: list[T] = []
        room = MAX_BYTES
        while self._waiting and len(batch) < MAX_ITEMS and room > 0:
            item, size = self._waiting.popleft()
            batch.append(item)
            room -= size
        return batch

"""Keeps other threads and tasks off a PostgreSQL connection for a whole call.

psycopg, and SQLAlchemy's adapter for asyncpg, take a lock around each statement. The lock isn't reentrant, so while a
call holds it, its attribute has a stand-in that lets the call's own statements pass.
"""

import asyncio
import threading
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager
from typing import Any


class _HeldLock:
    def __init__(self, lock: Any, identify: Callable[[], object]) -> None:
        """`identify` returns the current thread or task."""
        self.original = lock
        self._identify = identify
        self._holder = identify()

    def __enter__(self) -> None:
        if self._identify() != self._holder:
            self.original.acquire()

    def __exit__(self, *_: object) -> None:
        if self._identify() != self._holder:
            self.original.release()

    async def __aenter__(self) -> None:
        if self._identify() != self._holder:
            await self.original.acquire()

    async def __aexit__(self, *_: object) -> None:
        self.__exit__()


@contextmanager
def holding(owner: Any, attribute: str) -> Iterator[None]:
    lock = _original_lock(owner, attribute)
    with lock, _standing_in(owner, attribute, _HeldLock(lock, threading.get_ident)):
        yield


@asynccontextmanager
async def holding_async(owner: Any, attribute: str) -> AsyncIterator[None]:
    lock = _original_lock(owner, attribute)
    async with lock:
        with _standing_in(owner, attribute, _HeldLock(lock, asyncio.current_task)):
            yield


def _original_lock(owner: Any, attribute: str) -> Any:
    lock = getattr(owner, attribute)
    return lock.original if isinstance(lock, _HeldLock) else lock


@contextmanager
def _standing_in(owner: Any, attribute: str, held: _HeldLock) -> Iterator[None]:
    try:
        setattr(owner, attribute, held)
        yield
    finally:
        setattr(owner, attribute, held.original)

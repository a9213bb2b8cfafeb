"""The thread on which all clients of a process do their I/O, so that they share connections and batches."""

import os
import threading
from collections.abc import Awaitable, Callable
from concurrent.futures import Future
from functools import cached_property
from typing import TypeVar

import aiohttp

from ..threads import LoopThread
from .enqueuer import Call, Enqueuer
from .transport import Endpoint, Transport, new_session

T = TypeVar("T")


class Background:
    """The public methods can be called from any thread."""

    def __init__(self) -> None:
        self._enqueuers: dict[Endpoint, Enqueuer] = {}
        self._thread = LoopThread("jobq-client")
        # The loop, which its thread never releases, now owns this object. Its finalizers would otherwise run at exit,
        # and in a forked child they would unregister the parent's sockets from the epoll instance that both share.
        self._thread.call(self._thread.loop.call_later, float("inf"), lambda: self)

    def enqueue(self, endpoint: Endpoint, call: Call) -> None:
        self._thread.call(self._enqueue, endpoint, call)

    def run(self, endpoint: Endpoint, operation: Callable[[Transport], Awaitable[T]]) -> Future[T]:
        async def run() -> T:
            return await operation(Transport(endpoint, self._session))

        return self._thread.submit(run())

    @cached_property
    def _session(self) -> aiohttp.ClientSession:
        return new_session()

    def _enqueue(self, endpoint: Endpoint, call: Call) -> None:
        if endpoint not in self._enqueuers:
            self._enqueuers[endpoint] = Enqueuer(Transport(endpoint, self._session))
        self._enqueuers[endpoint].submit(call)


# By process id, because a forked child inherits neither the thread nor a usable lock.
_instances: dict[int, Background] = {}
_locks: dict[int, threading.Lock] = {}


def background() -> Background:
    """Returns the instance of this process, which is started on first use."""
    pid = os.getpid()
    if pid not in _instances:
        with _locks.setdefault(pid, threading.Lock()):
            if pid not in _instances:
                # An ancestor's id can be reused by a descendant.
                _instances.clear()
                _instances[pid] = Background()
    return _instances[pid]

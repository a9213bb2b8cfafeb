"""What all clients of a process share: connections, batches, and a thread for I/O."""

import os
import threading
from collections.abc import Awaitable, Callable, Coroutine
from concurrent.futures import Future
from functools import cached_property
from typing import Any, TypeVar

import aiohttp

from ..job import Enqueued
from ..threads import LoopThread
from .direct import DirectEnqueuer
from .enqueue_request import Call
from .enqueuer import Enqueuer, Pending
from .transport import Endpoint, Transport, new_session

T = TypeVar("T")


class Background:
    """The public methods can be called from any thread."""

    def __init__(self) -> None:
        self._enqueuers: dict[Endpoint, Enqueuer] = {}
        self._direct: dict[str, DirectEnqueuer] = {}
        self._thread = LoopThread("jobq-client")
        # The loop, which its thread never releases, now owns this object. Its finalizers would otherwise run at exit,
        # and in a forked child they would unregister the parent's sockets from the epoll instance that both share.
        self._thread.call(self._thread.loop.call_later, float("inf"), lambda: self)

    def direct(self, url: str) -> DirectEnqueuer:
        """Clients with different tokens share it, so that each customer's token doesn't keep a socket open."""
        return self._direct.get(url) or self._direct.setdefault(url, DirectEnqueuer(url, self._thread))

    def enqueue(self, endpoint: Endpoint, call: Call) -> Future[list[Enqueued]]:
        pending = Pending(call, Future())
        self._thread.call(self._enqueue, endpoint, pending)
        return pending.future

    def run(self, endpoint: Endpoint, operation: Callable[[Transport], Awaitable[T]]) -> Future[T]:
        async def run() -> T:
            return await operation(Transport(endpoint, self._session))

        return self.submit(run())

    def submit(self, coroutine: Coroutine[Any, Any, T]) -> Future[T]:
        return self._thread.submit(coroutine)

    @cached_property
    def _session(self) -> aiohttp.ClientSession:
        return new_session()

    def _enqueue(self, endpoint: Endpoint, pending: Pending) -> None:
        if endpoint not in self._enqueuers:
            self._enqueuers[endpoint] = Enqueuer(Transport(endpoint, self._session))
        self._enqueuers[endpoint].submit(pending)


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

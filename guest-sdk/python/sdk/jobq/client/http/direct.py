"""Enqueues from the caller's own thread, when a call has nothing to be batched with."""

import socket
import threading
import time

from ...errors import JobqError
from ..job import Enqueued
from ..threads import LoopThread
from .blocking import BlockingConnection
from .enqueue_request import Call, EnqueueRequest, for_caller, may_have_added
from .retries import Retries
from .transport import LARGE_BODY, Endpoint


class DirectEnqueuer:
    """Sends one call at a time. Calls that are made meanwhile go to the background thread, which batches them."""

    def __init__(self, url: str, thread: LoopThread) -> None:
        self._connection = BlockingConnection(url, thread)
        self._lock = threading.Lock()

    def try_enqueue(self, endpoint: Endpoint, call: Call) -> list[Enqueued] | None:
        """Returns the results, or `None` if nothing was sent and the call has to take the background thread."""
        if not _is_ordinary(endpoint, call) or not self._lock.acquire(blocking=False):
            return None
        try:
            return self._send_with_retries(endpoint, EnqueueRequest(endpoint, [call]))
        except JobqError as error:
            raise for_caller(error, may_have_added(error)) from error.__cause__
        finally:
            self._lock.release()

    def _send_with_retries(self, endpoint: Endpoint, request: EnqueueRequest) -> list[Enqueued]:
        headers = endpoint.headers() | request.headers
        retries = Retries(endpoint.timeout)
        while True:
            try:
                response = self._connection.post(request.path, headers, request.body, retries.time_left())
                return response.result(request.parse)
            except JobqError as error:
                delay = retries.delay_after(error)
                if delay is None:
                    raise
            time.sleep(delay)


def _is_ordinary(endpoint: Endpoint, call: Call) -> bool:
    # gevent and eventlet replace the class with one whose sockets work only in the thread that has created them.
    if socket.socket.__module__ != "socket":
        return False
    # Only aiohttp opens tunnels.
    if endpoint.proxy is not None:
        return False
    # Only aiohttp waits for `100 Continue` before it sends a large body.
    if sum(len(job.json) for job in call.jobs) > LARGE_BODY:
        return False
    # Only aiohttp normalises URLs, and escapes or refuses unusual characters.
    return _is_plain(endpoint.url) and "/." not in endpoint.url and _is_plain(call.idempotency_key or "")


def _is_plain(text: object) -> bool:
    return isinstance(text, str) and text.isascii() and text.isprintable()

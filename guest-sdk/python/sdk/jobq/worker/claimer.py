"""Claims jobs by long polling."""

import asyncio
import logging
import socket
import time
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from weakref import WeakSet

import aiohttp
import msgspec

from ..client.http.backoff import delays
from ..client.http.transport import MAX_WAIT, Endpoint, Transport, json_as, new_session
from ..errors import ApiError, JobqError
from .attempt import Claimed
from .reporter import is_transient
from .sockets import new_socket

log = logging.getLogger("jobq")

# The most jobs in one claim.
MAX_CLAIMED = 100

# Seconds until a type that the daemon has refused is tried again.
REFUSED_TYPE_DELAY = 10.0


@dataclass
class _Jobs:
    jobs: list[Claimed]


_parse_jobs = json_as(_Jobs)


class Claimer:
    def __init__(self, endpoint: Endpoint, worker: str, types: Iterable[str]) -> None:
        self._sockets: WeakSet[socket.socket] = WeakSet()
        self._session = new_session(socket_factory=self._new_socket)
        self._transport = Transport(endpoint, self._session)
        self._worker = worker
        self._types = list(types)
        # When to try each refused type again.
        self._refused: dict[str, float] = {}
        self._has_started = False
        self._is_interrupted = asyncio.Event()
        self._backoff = delays(max_delay=5)

    async def claim(self, slots: int) -> list[Claimed]:
        """Waits for up to `slots` jobs, and may return none. Raises `ApiError` if the worker can't continue."""
        now = time.monotonic()
        types = [type for type in self._types if self._refused.get(type, now) <= now]
        # The first claim, and one with a refused type, return at once, so that we learn whether they are accepted.
        is_probe = not self._has_started or not self._refused.keys().isdisjoint(types)
        wait = 0 if is_probe else min([MAX_WAIT, *(retry_at - now for retry_at in self._refused.values())])
        if not types:
            return await self._pause(min(self._refused.values()) - now)
        body = msgspec.json.encode({"types": types, "max": min(slots, MAX_CLAIMED), "worker": self._worker})
        path, timeout = f"/v1/work/claim?wait={round(wait * 1000)}ms", wait + max(1, self._transport.endpoint.timeout)
        try:
            response = await self._transport.send("POST", path, body, _parse_jobs, timeout=timeout)
        except JobqError as error:
            return await self._recover(error)
        self._has_started, self._backoff = True, delays(max_delay=5)
        for type in self._refused.keys() & types:
            log.info("the daemon now accepts claims of `%s`", type)
            del self._refused[type]
        return response.jobs

    def interrupt(self) -> None:
        """Ends a waiting claim. Closing only the sending side lets a job that is already on its way still arrive."""
        self._is_interrupted.set()
        for sock in self._sockets:
            with suppress(OSError):
                sock.shutdown(socket.SHUT_WR)

    async def close(self) -> None:
        await self._session.close()

    async def _recover(self, error: JobqError) -> list[Claimed]:
        if self._is_interrupted.is_set():
            return []
        if is_transient(error):
            log.warning("claiming jobs failed, retrying: %s", error)
            return await self._pause(next(self._backoff))
        if not isinstance(error, ApiError) or not error.types:
            raise error
        new = [type for type in error.types if type not in self._refused]
        self._refused |= dict.fromkeys(error.types, time.monotonic() + REFUSED_TYPE_DELAY)
        if not self._has_started and self._refused.keys() >= set(self._types):
            raise error
        if new:
            log.error("not claiming jobs of %s until the daemon accepts them: %s", ", ".join(new), error)
        return []

    async def _pause(self, seconds: float) -> list[Claimed]:
        with suppress(asyncio.TimeoutError):
            await asyncio.wait_for(self._is_interrupted.wait(), seconds)
        return []

    def _new_socket(self, address: aiohttp.AddrInfoType) -> socket.socket:
        sock = new_socket(address)
        self._sockets.add(sock)
        return sock

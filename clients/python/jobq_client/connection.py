"""Connections to the daemon, kept open between requests."""

import contextlib
import http.client
import os
import selectors
import socket
import threading
from collections.abc import Mapping
from dataclasses import dataclass
from urllib.parse import urlsplit


@dataclass(frozen=True)
class Response:
    status: int
    retry_after: str | None
    body: bytes


class Connection:
    """One connection. It is used by one thread at a time; `finish` can be called by others."""

    def __init__(self, url: str) -> None:
        parts = urlsplit(url)
        if parts.scheme not in ("http", "https") or not parts.hostname:
            raise ValueError(f"{url!r} is not the address of a daemon: expected one such as http://127.0.0.1:7440")
        kind = http.client.HTTPSConnection if parts.scheme == "https" else http.client.HTTPConnection
        self._http = kind(parts.hostname, parts.port)
        self._path = parts.path.rstrip("/")
        self._process = os.getpid()

    def send(self, method: str, path: str, body: bytes | None, headers: Mapping[str, str], timeout: float) -> Response:
        """Sends a request and reads the response. Raises `OSError` or `HTTPException` if there is none."""
        self._http.timeout = timeout
        if self._http.sock is not None:
            self._http.sock.settimeout(timeout)
        try:
            self._http.request(method, self._path + path, body, dict(headers))
            response = self._http.getresponse()
            return Response(response.status, response.getheader("Retry-After"), response.read())
        except BaseException:
            self.close()
            raise

    def is_usable(self) -> bool:
        """Whether it is open and this process has opened it: after a fork, both would read the other's responses."""
        sock = self._http.sock
        if sock is None or self._process != os.getpid():
            return False
        # Nothing is to be read between requests, except for the end.
        with selectors.DefaultSelector() as selector:
            selector.register(sock, selectors.EVENT_READ)
            return not selector.select(timeout=0)

    def finish(self) -> None:
        """Tells the daemon that this side sends nothing more. A response that is on its way still arrives."""
        with contextlib.suppress(OSError, AttributeError):
            self._http.sock.shutdown(socket.SHUT_WR)

    def close(self) -> None:
        self._http.close()


class Pool:
    """Idle connections, for any number of threads."""

    def __init__(self, url: str) -> None:
        Connection(url)  # checks it
        self._url = url
        self._idle: list[Connection] = []
        self._lock = threading.Lock()

    def send(self, method: str, path: str, body: bytes | None, headers: Mapping[str, str], timeout: float) -> Response:
        connection = self._take()
        response = connection.send(method, path, body, headers, timeout)
        with self._lock:
            self._idle.append(connection)
        return response

    def _take(self) -> Connection:
        while True:
            with self._lock:
                if not self._idle:
                    return Connection(self._url)
                connection = self._idle.pop()
            if connection.is_usable():
                return connection
            connection.close()

    def close(self) -> None:
        with self._lock:
            while self._idle:
                self._idle.pop().close()

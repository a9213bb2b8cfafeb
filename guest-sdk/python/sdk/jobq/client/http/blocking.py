"""An HTTP connection that blocks its caller.

Handing a request to the background thread and to aiohttp costs more CPU time than the daemon needs to answer it, and
`http.client` costs nearly as much. This connection writes to its socket itself, and parses responses with llhttp.
"""

import asyncio
import socket
import ssl
import time
from collections.abc import Mapping
from functools import cache
from urllib.parse import urlsplit

import httptools

from ..threads import LoopThread
from .response import Response, no_response
from .transport import CONNECT_SHARE, KEEP_ALIVE, MIN_TIMEOUT

# The seconds after which the next address of a host is tried too, as RFC 8305 recommends.
HAPPY_EYEBALLS_DELAY = 0.25

# How many seconds too early a timer may fire.
TIMER_RESOLUTION = 0.02

_TIMEOUTS = (TimeoutError, asyncio.TimeoutError)


class BlockingConnection:
    """Connects on demand, and serves one caller at a time. The URL and all headers must be printable ASCII."""

    def __init__(self, url: str, thread: LoopThread) -> None:
        self._url = url
        self._parts = urlsplit(url)
        self._thread = thread
        self._idle: socket.socket | None = None
        self._idle_since = 0.0

    def post(self, path: str, headers: Mapping[str, str], body: bytes, timeout: float) -> Response:
        """Sends JSON once. Raises `ConnectionFailed` if there is no complete response within `timeout` seconds."""
        timeout = max(MIN_TIMEOUT, timeout)
        began = time.monotonic()
        deadline = began + timeout
        request = self._encode(path, headers, body)

        stream = None
        try:
            stream = self._take_idle() or self._connect(CONNECT_SHARE * timeout)
            _limit(stream, deadline)
            stream.sendall(request)
            reader = _ResponseReader()
            reader.read(stream, deadline)
            if reader.is_reusable:
                self._idle_since = time.monotonic()
                self._idle = stream
        except (OSError, asyncio.TimeoutError, httptools.HttpParserError, httptools.HttpParserUpgrade) as cause:
            has_timed_out = isinstance(cause, _TIMEOUTS)
            limit = CONNECT_SHARE * timeout if stream is None else timeout
            if has_timed_out and _is_callers_timeout(cause, began + limit):
                raise
            reason = f"timed out after {timeout:.3g} s" if has_timed_out else str(cause)
            raise no_response(self._url, reason, was_sent=stream is not None, may_be_locked=has_timed_out) from cause
        finally:
            # After a KeyboardInterrupt too, because the next request would get this one's response.
            if stream is not None and stream is not self._idle:
                stream.close()
        return Response(self._url, reader.status, reader.headers, b"".join(reader.chunks))

    def _encode(self, path: str, headers: Mapping[str, str], body: bytes) -> bytes:
        lines = [
            f"POST {self._parts.path}{path} HTTP/1.1",
            f"Host: {self._parts.netloc}",
            "Accept-Encoding: identity",
            "Content-Type: application/json",
            f"Content-Length: {len(body)}",
        ]
        for name, value in headers.items():
            lines.append(f"{name}: {value}")
        return "\r\n".join(lines).encode() + b"\r\n\r\n" + body

    def _take_idle(self) -> socket.socket | None:
        stream = self._idle
        self._idle = None
        if stream is None:
            return None
        if time.monotonic() - self._idle_since < KEEP_ALIVE and _is_silent(stream):
            return stream
        stream.close()
        return None

    def _connect(self, timeout: float) -> socket.socket:
        deadline = time.monotonic() + timeout
        host = self._parts.hostname or ""
        is_tls = self._parts.scheme == "https"
        port = self._parts.port or (443 if is_tls else 80)
        stream = self._thread.submit(_open_socket(host, port, timeout)).result()
        if not is_tls:
            return stream
        # `wrap_socket` takes over the descriptor, so this closes it only after an error.
        with stream:
            _limit(stream, deadline)
            return _tls_context().wrap_socket(stream, server_hostname=host.rstrip("."))


class _ResponseReader:
    """Reads one response. llhttp calls the methods whose names start with `on_`."""

    def __init__(self) -> None:
        self.status = 0
        self.headers: dict[str, str] = {}
        self.chunks: list[bytes] = []
        self.is_reusable = False
        """Whether the connection can carry another request."""
        self._is_complete = False

    def read(self, stream: socket.socket, deadline: float) -> None:
        self._parser = httptools.HttpResponseParser(self)
        try:
            while not self._is_complete:
                _limit(stream, deadline)
                if data := stream.recv(64 << 10):
                    self._parser.feed_data(data)
                elif self._ends_with_connection():
                    return
                else:
                    raise ConnectionResetError("Server disconnected")
        finally:
            # The parser refers to this object, and only the garbage collector would free the cycle.
            del self._parser

    def _ends_with_connection(self) -> bool:
        """Whether the body has no declared length, and so lasts until the connection is closed (RFC 9112, 6.3)."""
        return self.status >= 200 and self.headers.keys().isdisjoint(("content-length", "transfer-encoding"))

    def on_message_begin(self) -> None:
        if self._is_complete:
            raise ValueError("one request got two responses")
        # The headers of an interim response, such as `103 Early Hints`, don't count.
        self.headers.clear()

    def on_header(self, name: bytes, value: bytes) -> None:
        self.headers[name.decode("latin-1").lower()] = value.decode("latin-1").strip()

    def on_headers_complete(self) -> None:
        self.status = self._parser.get_status_code()

    def on_body(self, chunk: bytes) -> None:
        self.chunks.append(chunk)

    def on_message_complete(self) -> None:
        if self.status >= 200:
            self._is_complete = True
            self.is_reusable = self._parser.should_keep_alive()


async def _open_socket(host: str, port: int, timeout: float) -> socket.socket:
    """Connects with asyncio, because `socket.create_connection` can't limit how long it takes to resolve a name."""
    loop = asyncio.get_running_loop()
    connecting = loop.create_connection(asyncio.Protocol, host, port, happy_eyeballs_delay=HAPPY_EYEBALLS_DELAY)
    transport, _ = await asyncio.wait_for(connecting, timeout)
    try:
        stream: socket.socket = transport.get_extra_info("socket").dup()
        return stream
    finally:
        transport.abort()


def _is_callers_timeout(error: Exception, deadline: float) -> bool:
    """Whether a timeout comes neither from `deadline` nor from the system, but from a signal handler."""
    return getattr(error, "errno", None) is None and time.monotonic() < deadline - TIMER_RESOLUTION


def _is_silent(stream: socket.socket) -> bool:
    """Whether the server has neither closed an idle connection nor sent anything on it."""
    stream.settimeout(0)
    try:
        stream.recv(1)
    except (BlockingIOError, ssl.SSLWantReadError):
        return True
    except OSError:
        pass
    return False


def _limit(stream: socket.socket, deadline: float) -> None:
    """Makes the next operation on `stream` time out at `deadline`."""
    left = deadline - time.monotonic()
    if left <= 0:
        raise TimeoutError
    # A longer timeout overflows the system's type.
    stream.settimeout(min(left, 1e9))


@cache
def _tls_context() -> ssl.SSLContext:
    return ssl.create_default_context()

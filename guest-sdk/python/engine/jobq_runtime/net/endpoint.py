"""What a socket's descriptor refers to. It decides between HTTP and raw TCP when the socket is first used."""

import errno
import itertools
import os

from .connection import BUFFER_SIZE, Connection, closing, deadline_after, wait_until
from .http_connection import HttpConnection
from .http_syntax import REQUEST_LINE
from .tcp import TcpConnection
from .tls_errors import refusal
from .tls_settings import TlsSettings

# What `ssl.SSLObject`, which has no access to the socket, sends through it in place of a handshake, followed by its
# key in `tls_requests`. It sends nothing else until it gets the reply, so that plain text can't reach any other peer.
TLS_REQUEST = b"\0jobq: start TLS\0"
TLS_REPLY = b"\0jobq: TLS started\0"

tls_requests: dict[bytes, TlsSettings] = {}

# The open endpoints. Their descriptors are far above those of files.
endpoints: dict[int, "Endpoint"] = {}
descriptors = itertools.count(1 << 20)


def os_error(code: int) -> OSError:
    return OSError(code, os.strerror(code))


def has_unseen_event() -> bool:
    """Whether an open TCP socket has failed or has unread data. The host no longer sees what the engine has read."""
    connections = [endpoint.connection for endpoint in endpoints.values()]
    return any(isinstance(connection, TcpConnection) and connection.is_readable() for connection in connections)


class Endpoint:
    """Timeouts are in seconds; None blocks, and 0 raises BlockingIOError instead of waiting."""

    def __init__(self) -> None:
        self.descriptor = next(descriptors)
        endpoints[self.descriptor] = self
        self.peer: tuple[str, int] | None = None
        self.options: dict[tuple[int, int], object] = {}
        self.connection = Connection()
        self.is_open = False
        # Set once the application has started TLS.
        self.tls: TlsSettings | None = None
        self.failed_to_connect = False

    def start_tls(self, settings: TlsSettings) -> None:
        """Upgrades a raw connection. For a socket that hasn't been used yet, that happens when it connects."""
        self.check()
        if self.tls or (self.is_open and not isinstance(self.connection, TcpConnection)):
            raise self._fail(refusal("TLS in a tunnel or in another TLS connection is not available in the sandbox"))
        self.tls = settings
        if self.is_open:
            try:
                self.connection.start_tls(settings)
            except OSError as error:
                raise self._fail(error) from None

    def open_tcp(self, timeout: float | None) -> None:
        """Makes it a raw connection, unless it is already in use. An error is kept for the next read or write."""
        if self.is_open or self.peer is None:
            return
        self.is_open = True
        try:
            self.connection = TcpConnection(*self.peer, timeout)
            if self.tls:
                self.connection.start_tls(self.tls)
        except OSError as error:
            self.failed_to_connect = not isinstance(self.connection, TcpConnection)
            self._fail(error)

    def open_http(self) -> None:
        self.is_open = True
        try:
            if self.tls:
                self.tls.check_for_https(self.peer[0])
        except OSError as error:
            raise self._fail(error) from None
        self.connection = HttpConnection("https" if self.tls else "http", *self.peer)

    def expect_data(self, timeout: float | None) -> None:
        """The application is about to wait for data. If it hasn't sent any, the server speaks first: it isn't HTTP."""
        if not self.connection.inbound:
            self.open_tcp(timeout)
        self.connection.awaited = True

    def send(self, data: memoryview, timeout: float | None) -> int:
        self.check()
        if data[: len(TLS_REQUEST)] == TLS_REQUEST:
            self.start_tls(tls_requests.pop(bytes(data[len(TLS_REQUEST) :])))
            self.connection.inbound += TLS_REPLY
            return len(data)
        if not data:
            return 0
        if not self.is_open and REQUEST_LINE.match(data):
            self.open_http()
        self.open_tcp(timeout)
        connection = self.connection
        wait(connection.is_writable, timeout)
        self.check()
        connection.outbound += data[:BUFFER_SIZE]
        connection.advance()
        if timeout != 0:
            try:
                wait(connection.is_flushed, timeout)
            except TimeoutError:
                connection.awaited = True
                raise
        self.check()
        return min(len(data), BUFFER_SIZE)

    def receive(self, size: int, timeout: float | None, peek: bool = False) -> bytes:
        if self.peer is None:
            raise os_error(errno.ENOTCONN)
        if timeout != 0:
            self.expect_data(timeout)
        connection = self.connection
        if size and not connection.inbound:
            wait(connection.is_readable, timeout)
            if not connection.inbound:
                self.check()
        data = bytes(connection.inbound[:size])
        if not peek:
            del connection.inbound[:size]
        return data

    def check(self) -> None:
        """Raises the error of the connection, if it has one."""
        if self.peer is None:
            raise os_error(errno.ENOTCONN)
        if error := self.connection.error:
            self.connection.awaited = True
            raise error

    def close(self) -> None:
        """Leaves the handles to the next wait, because the garbage collector may call this at any point."""
        del endpoints[self.descriptor]
        closing.append(self.connection)

    def _fail(self, error: OSError) -> OSError:
        self.connection.error, self.connection.awaited = error, True
        self.connection.outbound.clear()
        self.connection.release()
        return error


class Pipe(Connection):
    """One side of a socket pair."""

    other: "Pipe"

    def transfer(self) -> None:
        self.other.inbound += self.outbound
        self.outbound.clear()

    def shut_down(self) -> None:
        self.other.ended = True

    release = shut_down


def pair() -> tuple[Endpoint, Endpoint]:
    ends = Endpoint(), Endpoint()
    for end in ends:
        end.connection, end.peer, end.is_open = Pipe(), ("127.0.0.1", 0), True
    ends[0].connection.other, ends[1].connection.other = ends[1].connection, ends[0].connection
    return ends


def wait(condition, timeout: float | None) -> None:
    if not condition() and not wait_until(condition, deadline_after(timeout)):
        raise os_error(errno.EAGAIN) if timeout == 0 else TimeoutError("timed out")

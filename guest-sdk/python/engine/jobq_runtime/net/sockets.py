"""Replaces the parts of the module `_socket` that use the network. `socket` builds on them as usual."""

import _socket
import errno
import ipaddress
import sys

from .. import sealed
from . import endpoint, tcp
from .connection import release_closed
from .endpoint import Endpoint, endpoints, os_error

# The peers whose connection error may not have reached the application, with the timeouts of their sockets.
untested_ports: dict[tuple[str, int], float | None] = {}


class Socket:
    """`_socket.socket`, for outgoing TCP connections."""

    __slots__ = ("_endpoint", "_family", "_timeout")

    family = property(lambda self: self._family)
    type = property(lambda self: _socket.SOCK_STREAM)
    proto = property(lambda self: 0)
    timeout = property(lambda self: self._timeout)

    def __init__(self, family=_socket.AF_INET, type=_socket.SOCK_STREAM, proto=0, fileno=None) -> None:
        self._endpoint = None
        self._family = _socket.AF_INET if family == -1 else int(family)
        self._timeout = _socket.getdefaulttimeout()
        if fileno is not None:
            if fileno not in endpoints:
                raise os_error(errno.ENOTSOCK)
            self._endpoint = endpoints[fileno]
        elif type & ~(_socket.SOCK_NONBLOCK | _socket.SOCK_CLOEXEC) == _socket.SOCK_STREAM:
            self._endpoint = Endpoint()
            if type & _socket.SOCK_NONBLOCK:
                self._timeout = 0.0
        else:
            raise PermissionError(errno.EACCES, "UDP is not available in the sandbox")

    def __del__(self) -> None:
        if getattr(self, "_endpoint", None):
            self._discard(self._endpoint)

    @property
    def endpoint(self) -> Endpoint:
        if self._endpoint is None:
            raise os_error(errno.EBADF)
        return self._endpoint

    def connect(self, address) -> None:
        sealed.require_attempt(sealed.Use.NETWORK)
        if self.endpoint.peer:
            raise os_error(errno.EISCONN)
        host, port, *_ = address
        if not 0 <= port <= 0xFFFF:
            raise OverflowError("connect(): port must be 0-65535.")
        self.endpoint.peer = (host_name(host), port)

    def connect_ex(self, address) -> int:
        """Connects at once if the socket is blocking, because the caller wants to know whether the port is open."""
        Socket.connect(self, address)
        if self._timeout != 0:
            self.endpoint.open_tcp(self._timeout)
        error = self.endpoint.connection.error
        if isinstance(error, PermissionError | _socket.gaierror):
            raise error
        return (error.errno or errno.EAGAIN) if error else 0

    def close(self) -> None:
        closed, self._endpoint = self._endpoint, None
        if closed is None:
            return
        # Connecting and closing is how code tests a port, so that must not succeed without a connection.
        is_probe = is_port_test(closed) and self._timeout != 0
        if is_probe:
            closed.open_tcp(self._timeout)
        self._discard(closed)
        release_closed()
        if is_probe:
            closed.check()

    def _discard(self, closed: Endpoint) -> None:
        if is_port_test(closed):
            untested_ports[closed.peer] = self._timeout
        closed.close()

    def detach(self) -> int:
        descriptor, self._endpoint = self.fileno(), None
        return descriptor

    def fileno(self) -> int:
        return self._endpoint.descriptor if self._endpoint else -1

    def send(self, data, flags=0) -> int:
        try:
            return self.endpoint.send(memoryview(data).cast("B"), self._timeout_for(flags))
        except OSError:
            # asyncio keeps the error to itself unless the application goes on to read or drain.
            if self._timeout == 0 and self.endpoint.failed_to_connect:
                untested_ports[self.endpoint.peer] = None
            raise

    def sendall(self, data, flags=0) -> None:
        left = memoryview(data).cast("B")
        while left:
            left = left[self.endpoint.send(left, self._timeout_for(flags)) :]

    def recv(self, size, flags=0) -> bytes:
        if size < 0:
            raise ValueError("negative buffersize in recv")
        timeout, peek = self._timeout_for(flags), bool(flags & _socket.MSG_PEEK)
        data = more = self.endpoint.receive(size, timeout, peek)
        while flags & _socket.MSG_WAITALL and not peek and more and len(data) < size:
            data += (more := self.endpoint.receive(size - len(data), timeout))
        return data

    def recv_into(self, buffer, nbytes=0, flags=0) -> int:
        view = memoryview(buffer).cast("B")
        data = Socket.recv(self, nbytes or len(view), flags)
        view[: len(data)] = data
        return len(data)

    def shutdown(self, how) -> None:
        if how == _socket.SHUT_WR and self._timeout != 0:
            self.endpoint.open_tcp(self._timeout)
        if how != _socket.SHUT_RD:
            self.endpoint.connection.shut_down()

    def bind(self, *_) -> None:
        raise PermissionError(errno.EACCES, "binding a socket is not available in the sandbox")

    listen = _accept = bind

    def getpeername(self) -> tuple:
        if self.endpoint.peer is None:
            raise os_error(errno.ENOTCONN)
        return socket_address(self._family, *self.endpoint.peer)

    def getsockname(self) -> tuple:
        return socket_address(self._family, "::" if self._family == _socket.AF_INET6 else "0.0.0.0", 0)

    def setsockopt(self, level, option, value, length=None) -> None:
        """The host manages the connection, so options that tune it have no effect."""
        self.endpoint.options[level, option] = value

    def getsockopt(self, level, option, length=None):
        is_type = (level, option) == (_socket.SOL_SOCKET, _socket.SO_TYPE)
        return self.endpoint.options.get((level, option), _socket.SOCK_STREAM if is_type else 0)

    def settimeout(self, timeout) -> None:
        if timeout is not None and timeout < 0:
            raise ValueError("Timeout value out of range")
        self._timeout = None if timeout is None else float(timeout)

    def gettimeout(self) -> float | None:
        return self._timeout

    def setblocking(self, blocking) -> None:
        self._timeout = None if blocking else 0.0

    def getblocking(self) -> bool:
        return self._timeout != 0

    def _timeout_for(self, flags: int) -> float | None:
        return 0 if flags & _socket.MSG_DONTWAIT else self._timeout


def is_port_test(closed: Endpoint) -> bool:
    """Whether the application has connected a socket, and lets go of it without using it."""
    return closed.peer is not None and not (closed.is_open or closed.tls or sys.exception())


def test_ports() -> None:
    """Raises OSError if the application was told that it had connected to a port that isn't open."""
    while untested_ports:
        peer, timeout = untested_ports.popitem()
        try:
            tcp.TcpConnection(*peer, timeout).release()
        except OSError as error:
            # The socket may have been meant for an HTTP request whose task was cancelled.
            if timeout == 0 and isinstance(error, PermissionError):
                continue
            error.add_note("connect() didn't report this, because it is postponed; to test a port, use connect_ex()")
            raise


def socketpair(family=_socket.AF_INET, type=_socket.SOCK_STREAM, proto=0) -> tuple[Socket, ...]:
    return tuple(Socket(family, type, proto, end.descriptor) for end in endpoint.pair())


def getaddrinfo(host, port, family=0, type=0, proto=0, flags=0) -> list[tuple]:
    """Returns the name in place of its addresses. Grants are by name, and the host resolves it when it connects."""
    host = host_name(host)
    try:
        family = _socket.AF_INET6 if ipaddress.ip_address(host).version == 6 else _socket.AF_INET
    except ValueError:
        if flags & _socket.AI_NUMERICHOST:
            raise _socket.gaierror(_socket.EAI_NONAME, "Name or service not known") from None
    if isinstance(port, bytes):
        port = port.decode()
    if isinstance(port, str):
        port = int(port) if port.isdecimal() else _socket.getservbyname(port)
    family = family or _socket.AF_INET
    return [(family, type or _socket.SOCK_STREAM, _socket.IPPROTO_TCP, "", socket_address(family, host, port or 0))]


def gethostbyname_ex(host) -> tuple[str, list[str], list[str]]:
    addresses = [str(address) for address in tcp.resolve(host_name(host), f"{host}:PORT") if address.version == 4]
    if not addresses:
        raise _socket.gaierror(_socket.EAI_NONAME, f"{host} has no IPv4 address")
    return host, [], addresses


def gethostname() -> str:
    """The C library's name for the machine is `(none)`, which isn't valid in a Message-ID."""
    return "localhost"


def gethostbyname(host) -> str:
    # smtplib looks up the machine's own name, which no grant covers.
    return "127.0.0.1" if host == gethostname() else gethostbyname_ex(host)[2][0]


def gethostbyaddr(address):
    raise _socket.herror(1, "a handler can't do reverse lookups")


def host_name(host: str | bytes | None) -> str:
    name = host.decode() if isinstance(host, bytes) else host or "localhost"
    return (name if name.isascii() else name.encode("idna").decode()).lower().removesuffix(".")


def socket_address(family: int, host: str, port: int) -> tuple:
    return (host, port, 0, 0) if family == _socket.AF_INET6 else (host, port)


def install() -> None:
    """Call this before `socket` is imported."""
    _socket.socket = _socket.SocketType = Socket
    for function in (socketpair, getaddrinfo, gethostname, gethostbyname, gethostbyname_ex, gethostbyaddr):
        setattr(_socket, function.__name__, function)

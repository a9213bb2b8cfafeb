"""What `ssl.SSLSocket` and `ssl.SSLObject` delegate to. Both pass plain text to a socket, and the host encrypts it."""

import ipaddress
import itertools
import weakref

from .endpoint import TLS_REPLY, TLS_REQUEST, tls_requests
from .sockets import Socket
from .tcp import TcpConnection
from .tls_errors import (
    SSL_ERROR_EOF,
    SSL_ERROR_WANT_READ,
    SSL_ERROR_WANT_WRITE,
    SSLEOFError,
    SSLWantReadError,
    SSLWantWriteError,
    refusal,
)
from .tls_settings import TlsSettings

NO_CERTIFICATE = "inspecting or pinning the server's certificate is not available in the sandbox"

request_numbers = itertools.count()


class PeerCertificate(dict):
    """All that is known of the certificate: the host accepts it only if it is valid for `name`."""

    def __init__(self, name: str) -> None:
        try:
            subject = ("IP Address", str(ipaddress.ip_address(name)))
        except ValueError:
            subject = ("DNS", name)
        super().__init__(subjectAltName=(subject,))

    def __missing__(self, key):
        raise refusal(NO_CERTIFICATE)

    def get(self, key, default=None):
        return self[key]


class Session:
    server_side = session_reused = False
    session = None

    def __init__(self, context, server_hostname: str | None) -> None:
        self.context = context
        self.server_hostname = server_hostname
        self._settings: TlsSettings = context._settings_for(server_hostname)

    def read(self, size: int, buffer=None) -> bytes | int:
        self.do_handshake()
        if buffer is None:
            return self._receive(size)
        view = memoryview(buffer).cast("B")
        data = self._receive(size if 0 < size < len(view) else len(view))
        view[: len(data)] = data
        return len(data)

    def getpeercert(self, binary_form=False) -> PeerCertificate:
        if binary_form:
            raise refusal(NO_CERTIFICATE)
        return PeerCertificate(self.server_hostname or "")

    def get_verified_chain(self, *_):
        raise refusal(NO_CERTIFICATE)

    get_unverified_chain = get_channel_binding = get_verified_chain

    def selected_alpn_protocol(self) -> str | None:
        return "http/1.1" if b"http/1.1" in self.context._alpn_protocols else None

    def version(self) -> None:
        """The host doesn't tell what it has negotiated."""

    cipher = compression = shared_ciphers = version

    def pending(self) -> int:
        return 0


class SocketSession(Session):
    def __init__(self, context, server_hostname: str | None, socket: Socket) -> None:
        super().__init__(context, server_hostname)
        # A reference to the socket would form a cycle, and delay closing it until the next garbage collection.
        self._socket = weakref.ref(socket)
        self._started = False

    def do_handshake(self) -> None:
        if not self._started:
            self._socket().endpoint.start_tls(self._settings)
            self._started = True

    def write(self, data) -> int:
        self.do_handshake()
        try:
            return Socket.send(self._socket(), data)
        except BlockingIOError:
            raise SSLWantWriteError(SSL_ERROR_WANT_WRITE, "The operation did not complete (write)") from None

    def getpeercert(self, binary_form=False) -> PeerCertificate | bytes:
        connection = self._socket().endpoint.connection
        if binary_form and isinstance(connection, TcpConnection) and (certificate := connection.peer_certificate()):
            return certificate
        return super().getpeercert(binary_form)

    def _receive(self, size: int) -> bytes:
        try:
            return Socket.recv(self._socket(), size)
        except BlockingIOError:
            raise want_read() from None

    def shutdown(self) -> Socket:
        return self._socket()


class BioSession(Session):
    def __init__(self, context, server_hostname: str | None, incoming: "MemoryBIO", outgoing: "MemoryBIO") -> None:
        super().__init__(context, server_hostname)
        self._incoming, self._outgoing = incoming, outgoing
        self._requested = self._started = False

    def do_handshake(self) -> None:
        if self._started:
            return
        if not self._requested:
            key = b"%d" % next(request_numbers)
            tls_requests[key] = self._settings
            self._outgoing.write(TLS_REQUEST + key)
            self._requested = True
        if self._incoming.eof:
            raise SSLEOFError(SSL_ERROR_EOF, "EOF occurred in violation of protocol")
        if not self._incoming.pending:
            raise want_read()
        if self._incoming.read() != TLS_REPLY:
            raise refusal("TLS works only directly on a socket")
        self._started = True

    def write(self, data) -> int:
        self.do_handshake()
        return self._outgoing.write(data)

    def _receive(self, size: int) -> bytes:
        if size and not self._incoming.pending and not self._incoming.eof:
            raise want_read()
        return self._incoming.read(size)

    def shutdown(self) -> None:
        """The host ends its own TLS sessions."""


class MemoryBIO:
    def __init__(self) -> None:
        self._buffer = bytearray()
        self._ended = False

    @property
    def pending(self) -> int:
        return len(self._buffer)

    @property
    def eof(self) -> bool:
        return self._ended and not self._buffer

    def read(self, size: int = -1) -> bytes:
        end = None if size < 0 else size
        data = bytes(self._buffer[:end])
        del self._buffer[:end]
        return data

    def write(self, data) -> int:
        self._buffer += data
        return memoryview(data).nbytes

    def write_eof(self) -> None:
        self._ended = True


def want_read() -> SSLWantReadError:
    return SSLWantReadError(SSL_ERROR_WANT_READ, "The operation did not complete (read)")

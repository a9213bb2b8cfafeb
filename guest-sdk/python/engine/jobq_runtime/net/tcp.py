"""Name lookups and raw connections, under the `tcp` grant."""

import _socket
import contextlib
import errno
import ipaddress
import os
from collections.abc import Iterator

from componentize_py_types import Err
from wit_world.imports import (
    certificates,
    instance_network,
    ip_name_lookup,
    network,
    poll,
    streams,
    tcp,
    tls,
)
from wit_world.imports.network import ErrorCode
from wit_world.imports.tcp_create_socket import create_tcp_socket

from .. import samples, sealed
from . import polling
from .connection import BUFFER_SIZE, Connection, active, wait_until
from .handles import Handles
from .tls_errors import SSL_ERROR_SSL, SSLCertVerificationError, SSLError
from .tls_settings import TlsSettings

Address = ipaddress.IPv4Address | ipaddress.IPv6Address

ERRNOS = {
    ErrorCode.CONNECTION_ABORTED: errno.ECONNABORTED,
    ErrorCode.CONNECTION_REFUSED: errno.ECONNREFUSED,
    ErrorCode.CONNECTION_RESET: errno.ECONNRESET,
    ErrorCode.INVALID_ARGUMENT: errno.EINVAL,
    ErrorCode.NEW_SOCKET_LIMIT: errno.EMFILE,
    ErrorCode.REMOTE_UNREACHABLE: errno.EHOSTUNREACH,
    ErrorCode.TIMEOUT: errno.ETIMEDOUT,
}

ALWAYS_VERIFIED = (
    "jobq always verifies the certificate. To trust a private authority, give the library a context from "
    "ssl.create_default_context(cadata=...), or set SSL_CERT_FILE for the jobq process"
)


class TcpConnection(Connection):
    """Connects to the first address of `host` that accepts. Blocks for at most `timeout` seconds per address."""

    def __init__(self, host: str, port: int, timeout: float | None) -> None:
        super().__init__()
        self._peer = f"{host}:{port}"
        *others, last = resolve(host, self._peer)
        for address in others:
            with contextlib.suppress(OSError):
                self._connect(address, port, timeout)
                return
        self._connect(last, port, timeout)

    def _connect(self, address: Address, port: int, timeout: float | None) -> None:
        if address.version == 4:
            family = network.IpAddressFamily.IPV4
            remote = network.IpSocketAddress_Ipv4(network.Ipv4SocketAddress(port, tuple(address.packed)))
        else:
            family = network.IpAddressFamily.IPV6
            groups = tuple(int(group, 16) for group in address.exploded.split(":"))
            remote = network.IpSocketAddress_Ipv6(network.Ipv6SocketAddress(port, 0, groups, 0))
        with os_errors(self._peer), Handles() as handles:
            self._socket = handles.add(create_tcp_socket(family))
            self._socket.start_connect(handles.add(instance_network.instance_network()), remote)
            with self._socket.subscribe() as connected:
                if not polling.wait([connected], timeout or None):
                    raise TimeoutError("timed out")
            self._input, self._output = map(handles.add, self._socket.finish_connect())
            self._readable = handles.add(self._input.subscribe())
            self._writable = handles.add(self._output.subscribe())
            self._handles = handles.pop_all()
        self._remote = (str(address), port)
        self._shutting_down = False
        # Whether the host may still hold written bytes in a buffer.
        self._flushing = False
        self._is_answered = True
        active[self] = None

    def start_tls(self, settings: TlsSettings) -> None:
        """Blocks until the host has performed the handshake."""
        wait_until(self.is_flushed, None)
        if self.error:
            raise self.error
        if self.inbound:
            # Anyone on the network could have forged these bytes.
            raise SSLError(SSL_ERROR_SSL, f"{self._peer} sent plain text that wasn't read before TLS was started")

        samples.begin_wait()
        try:
            tls.start(tls.Connection(*self._ends()), tls.Options(settings.server_name, settings.trusted_roots))
        except Err as error:
            reason = error.value.value
            if isinstance(error.value, tls.TlsError_Certificate):
                raise SSLCertVerificationError(SSL_ERROR_SSL, f"{reason}. {ALWAYS_VERIFIED}") from None
            raise SSLError(SSL_ERROR_SSL, reason) from None
        finally:
            samples.end_wait()

    def peer_certificate(self) -> bytes | None:
        """Returns the server's certificate as DER, or None unless the connection is open and encrypted."""
        return None if self.error else certificates.peer(*self._ends())

    def _ends(self) -> tuple[int, str, int]:
        """Identifies the connection to the host."""
        with os_errors(self._peer):
            return self._socket.local_address().value.port, *self._remote

    def is_flushed(self) -> bool:
        return self.error is not None or not (self.outbound or self._flushing)

    def is_delivering(self) -> bool:
        return not self.is_flushed()

    def awaits_reply(self) -> bool:
        return not self.ended and (bool(self.outbound) or not self._is_answered)

    def pollables(self) -> list[poll.Pollable]:
        return [self._readable] * self._has_room() + [self._writable] * (not self.is_flushed())

    def transfer(self) -> None:
        try:
            self._receive()
            self._send()
        except Err as error:
            reason = "it was closed"
            if isinstance(error.value, streams.StreamError_LastOperationFailed):
                with error.value.value as cause:
                    reason = cause.to_debug_string()
            raise ConnectionResetError(errno.ECONNRESET, f"the connection to {self._peer} failed: {reason}") from None

    def _has_room(self) -> bool:
        return not self.ended and len(self.inbound) < BUFFER_SIZE

    def _receive(self) -> None:
        try:
            if self._has_room() and (received := self._input.read(BUFFER_SIZE)):
                self.inbound += received
                self._is_answered = True
        except Err as error:
            if not isinstance(error.value, streams.StreamError_Closed):
                raise
            self.ended = True

    def _send(self) -> None:
        while not self.is_flushed() and (capacity := self._output.check_write()):
            self._flushing = bool(self.outbound)
            if self.outbound:
                self._output.write(bytes(self.outbound[:capacity]))
                self._output.flush()
                del self.outbound[:capacity]
                self._is_answered = False
        if self._shutting_down and self.is_flushed():
            self._shutting_down = False
            with os_errors(self._peer):
                self._socket.shutdown(tcp.ShutdownType.SEND)

    def shut_down(self) -> None:
        self._shutting_down = True
        self.advance()

    def release(self) -> None:
        active.pop(self, None)
        self._handles.close()


def resolve(host: str, peer: str) -> list[Address]:
    """Returns at least one address of `host`. Errors call it `peer`."""
    with contextlib.suppress(ValueError):
        return [ipaddress.ip_address(host)]
    sealed.require_attempt(sealed.Use.NETWORK)
    with (
        os_errors(peer),
        instance_network.instance_network() as net,
        ip_name_lookup.resolve_addresses(net, host) as lookup,
        lookup.subscribe() as resolved,
    ):
        polling.wait([resolved], None)
        return [
            ipaddress.IPv4Address(bytes(address.value))
            if isinstance(address, network.IpAddress_Ipv4)
            else ipaddress.IPv6Address(b"".join(group.to_bytes(2) for group in address.value))
            for address in iter(lookup.resolve_next_address, None)
        ]


@contextlib.contextmanager
def os_errors(peer: str) -> Iterator[None]:
    try:
        yield
    except Err as error:
        code = error.value
        if code == ErrorCode.ACCESS_DENIED:
            remedy = f"add \"{peer}\" to `tcp` in the job type's settings"
            raise PermissionError(errno.EACCES, f"a raw connection to {peer} is not granted: {remedy}") from None
        if code == ErrorCode.NAME_UNRESOLVABLE or "RESOLVER" in code.name:
            raise _socket.gaierror(_socket.EAI_NONAME, f"cannot resolve {peer}") from None
        number = ERRNOS.get(code, errno.EIO)
        raise OSError(number, f"{os.strerror(number)}: {peer}") from None

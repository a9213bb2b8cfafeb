"""An HTTP proxy in front of the daemon, and the faults that it can inject."""

import re
import select
import socket
import struct
import threading
from collections.abc import Callable
from contextlib import suppress
from io import BufferedIOBase
from typing import NoReturn


class Exchange:
    """One request, of which only the head has been read."""

    def __init__(self, head: bytes, stream: BufferedIOBase, client: socket.socket, daemon_port: int) -> None:
        self.path = head.split()[1].partition(b"?")[0].decode()
        self.daemon_port = daemon_port
        self.head, self._expects_continue = re.subn(rb"(?im)^expect:.*\n", b"", head)
        length = re.search(rb"(?im)^content-length: *(\d+)", head)
        self._length = int(length[1]) if length else 0
        self._stream, self._client = stream, client
        self._body: bytes | None = None

    def body(self) -> bytes:
        if self._body is None:
            if self._expects_continue:
                self._client.sendall(b"HTTP/1.1 100 Continue\r\n\r\n")
            self._body = self._stream.read(self._length)
        return self._body

    def forward(self, *, follows_client: bool = True) -> bytes:
        """Returns the daemon's response. With `follows_client`, the daemon notices if the client ends a long poll."""
        request = self.head + b"Connection: close\r\n\r\n" + self.body()
        response = b""
        try:
            daemon = socket.create_connection(("127.0.0.1", self.daemon_port))
        except ConnectionRefusedError:
            return _response(502, _PAGE)
        # The daemon resets the connection after it has refused a body that is too large.
        with daemon, suppress(ConnectionError):
            with suppress(ConnectionError):
                daemon.sendall(request)
            if follows_client and daemon not in select.select([daemon, self._client], [], [])[0]:
                daemon.shutdown(socket.SHUT_WR)
            while data := daemon.recv(65536):
                response += data
        return re.sub(rb"(?i)\r\nconnection: close", b"", response, count=1) or self.cut()

    def forward_half(self) -> None:
        """Sends the daemon the first half of the body, and leaves the rest unread."""
        half = self.body()[: self._length // 2] if self._expects_continue else self._stream.read(self._length // 2)
        with socket.create_connection(("127.0.0.1", self.daemon_port)) as daemon:
            daemon.sendall(self.head + b"\r\n" + half)

    def respond(self, response: bytes) -> None:
        self._client.sendall(response)

    def discard_body(self) -> None:
        """Skips an unread body to keep the connection open, as nginx does."""
        if self._body is None:
            self._stream.read(self._length)

    def cut(self) -> NoReturn:
        """Resets the client's connection."""
        self._client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        raise ConnectionResetError


Fault = Callable[[Exchange], object]


class Proxy:
    """Forwards every request, except those for which a fault has been injected."""

    def __init__(self, daemon_port: int) -> None:
        self.paths: list[str] = []
        """The path of each request so far."""
        self._daemon_port = daemon_port
        self._pending: list[tuple[str, Fault]] = []
        self._permanent: dict[str, Fault] = {}
        self._lock = threading.Lock()
        self._server = socket.create_server(("127.0.0.1", 0))
        self.url = f"http://127.0.0.1:{self._server.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def once(self, pattern: str, *faults: Fault) -> None:
        """Applies each fault to one of the next requests whose path matches the regular expression."""
        with self._lock:
            self._pending += [(pattern, fault) for fault in faults]

    def always(self, pattern: str, fault: Fault) -> None:
        """Applies the fault to every matching request that `once` doesn't cover."""
        with self._lock:
            self._permanent[pattern] = fault

    def pending(self) -> list[str]:
        """Returns the patterns of the faults that haven't been applied yet."""
        with self._lock:
            return [pattern for pattern, _ in self._pending]

    def close(self) -> None:
        self._server.shutdown(socket.SHUT_RDWR)
        self._server.close()

    def _accept(self) -> None:
        with suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=self._server.accept()[:1], daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        with suppress(OSError), client, client.makefile("rb") as stream:
            while True:
                head = b""
                while (line := stream.readline()) != b"\r\n":
                    if not line:
                        return
                    head += line
                exchange = Exchange(head, stream, client, self._daemon_port)
                self._fault_for(exchange.path)(exchange)
                exchange.discard_body()

    def _fault_for(self, path: str) -> Fault:
        with self._lock:
            self.paths.append(path)
            for index, (pattern, _) in enumerate(self._pending):
                if re.fullmatch(pattern, path):
                    return self._pending.pop(index)[1]
            return next((fault for pattern, fault in self._permanent.items() if re.fullmatch(pattern, path)), relay)


def relay(exchange: Exchange) -> None:
    exchange.respond(exchange.forward())


def shorten_lock_timeout(exchange: Exchange) -> None:
    exchange.head = re.sub(rb"lock_timeout=\w+", b"lock_timeout=1ms", exchange.head)
    relay(exchange)


def cut_before_request(exchange: Exchange) -> None:
    exchange.cut()


def cut_mid_upload(exchange: Exchange) -> None:
    exchange.forward_half()
    exchange.cut()


def cut_after_commit(exchange: Exchange) -> None:
    exchange.forward(follows_client=False)
    exchange.cut()


def cut_mid_response(exchange: Exchange) -> None:
    exchange.respond(exchange.forward(follows_client=False)[:-3])
    exchange.cut()


def early(status: int, body: bytes = b"") -> Fault:
    """Responds before the upload has been read. The daemon never sees the request."""

    def fault(exchange: Exchange) -> None:
        location = f"Location: http://127.0.0.1:{exchange.daemon_port}{exchange.path}\r\n"
        exchange.respond(_response(status, body, location if 300 <= status < 400 else ""))

    return fault


def after_commit(status: int, body: bytes = b"") -> Fault:
    """Replaces the daemon's response."""

    def fault(exchange: Exchange) -> None:
        exchange.forward(follows_client=False)
        early(status, body)(exchange)

    return fault


def delay_request(wait: Callable[[], object], then: Fault = relay) -> Fault:
    """Holds the request back until `wait` returns."""

    def fault(exchange: Exchange) -> None:
        wait()
        then(exchange)

    return fault


def delay_response(wait: Callable[[], object]) -> Fault:
    """Holds the daemon's response back until `wait` returns."""

    def fault(exchange: Exchange) -> None:
        response = exchange.forward()
        wait()
        exchange.respond(response)

    return fault


def _response(status: int, body: bytes, headers: str = "") -> bytes:
    kind = "text/html" if body.startswith(b"<") else "application/json"
    if body.startswith(b'{"code"'):
        kind = "application/problem+json"
    return (
        f"HTTP/1.1 {status} Proxy\r\nContent-Type: {kind}\r\nContent-Length: {len(body)}\r\n{headers}\r\n".encode()
        + body
    )


_PAGE = b"<html><title>Please sign in</title></html>"

TRANSIENT: dict[str, Fault] = {
    "cut before the request": cut_before_request,
    "cut mid-upload": cut_mid_upload,
    "cut after the commit": cut_after_commit,
    "cut mid-response": cut_mid_response,
    "early 502": early(502, _PAGE),
    "504 after the commit": after_commit(504, _PAGE),
    "408 after the commit": after_commit(408, b"stream timeout"),
}
"""Faults that every request must survive."""

IMPOSTORS: dict[str, Fault] = {
    "301 with a page": early(301, _PAGE),
    "empty 302": early(302),
    "307 with a page": early(307, _PAGE),
    "empty 308": early(308),
    "200 with a page": early(200, _PAGE),
    "empty 200": early(200),
    "200 with other JSON": early(200, b"{}"),
    "403 with a page": early(403, _PAGE),
    "403 after the commit": after_commit(403, _PAGE),
    "empty 302 after the commit": after_commit(302),
    "empty 200 after the commit": after_commit(200),
}
"""Responses that aren't the daemon's, and must never count as success."""

FAULTS = TRANSIENT | IMPOSTORS

"""A connection that acts as an HTTP/1.1 server towards the application, and forwards each request to the host."""

from wit_world.imports import poll

from .connection import BUFFER_SIZE, Connection, active
from .http_exchange import Exchange
from .http_syntax import CONTINUE, Request, Response, unsupported

# Requests in flight. The host allows 64, and the rest is left for `ctx.http`.
MAX_OPEN = 60

DEFAULT_PORTS = {"http": 80, "https": 443}

# The connections that have an exchange, and those that wait for one, oldest first.
exchanging: set["HttpConnection"] = set()
queued: dict["HttpConnection", None] = {}


class HttpConnection(Connection):
    def __init__(self, scheme: str, host: str, port: int) -> None:
        super().__init__()
        self._scheme = scheme
        name = f"[{host}]" if ":" in host else host
        self._authorities = [name] * (port == DEFAULT_PORTS[scheme]) + [f"{name}:{port}"]
        self._request: Request | None = None
        self._exchange: Exchange | None = None
        self._response: Response | None = None
        self._response_ended = False
        # Whether the host doesn't accept more of the request's body for now.
        self._congested = False

    def is_flushed(self) -> bool:
        return not self._congested and self not in queued

    def is_delivering(self) -> bool:
        # An application that has waited for the response and then closes the socket has given up.
        if self._request is None or self.awaited:
            return False
        return not self.is_flushed() or (self._request.is_complete and self._response is None)

    def pollables(self) -> list[poll.Pollable]:
        pollables = [self._exchange.upload.writable] if self._congested else []
        if not self._response_ended and len(self.inbound) < BUFFER_SIZE:
            pollables.append(self._exchange.readable)
        return pollables

    def transfer(self) -> None:
        while self._exchange or self._start():
            self._send_body()
            self._receive()
            if not (self._response_ended and self._request.is_complete):
                return
            self.release()

    def _start(self) -> bool:
        """Starts the next request, if its head is complete and its turn has come."""
        self._request = self._request or Request.take(self.outbound)
        if self._request is None:
            return False
        if len(exchanging) >= MAX_OPEN:
            queued[self] = None
            return False
        queued.pop(self, None)
        authority = self._request.header("host") or self._authorities[0]
        if authority.replace(".:", ":").removesuffix(".") not in self._authorities:
            raise unsupported(f"its Host header differs from {self._authorities[0]}, to which the socket is connected")
        self._exchange = Exchange(self._scheme, authority, self._request)
        self.awaited = False
        exchanging.add(self)
        active[self] = None
        if self._request.header("expect") == "100-continue":
            self.inbound += CONTINUE
        return True

    def _send_body(self) -> None:
        request, upload = self._request, self._exchange.upload
        self._congested = False
        while self.outbound and not request.is_complete:
            if not (capacity := upload.capacity()):
                self._congested = True
                return
            if data := request.take_body(self.outbound, capacity):
                upload.write(data)
            if request.is_complete:
                upload.finish()
            if not data:
                return

    def _receive(self) -> None:
        if self._response is None:
            if (head := self._exchange.take_head()) is None:
                return
            self._response = Response(self._request, *head)
            self.inbound += self._response.head
        while not self._response_ended and len(self.inbound) < BUFFER_SIZE:
            data = self._exchange.read()
            if data is None:
                self.inbound += self._response.end
                self._response_ended, self.ended = True, self._response.closes
            elif data:
                self.inbound += self._response.frame(data)
            else:
                return

    def release(self) -> None:
        exchange = self._exchange
        self._request = self._exchange = self._response = None
        self._response_ended = self._congested = False
        queued.pop(self, None)
        if exchange:
            exchange.close()
            exchanging.remove(self)
            del active[self]
            while queued and len(exchanging) < MAX_OPEN:
                next(iter(queued)).advance()


def has_open_request() -> bool:
    """Whether the host is sending a request, or receiving a response for which there is room."""
    return any(connection.pollables() for connection in exchanging)

"""The server's side of HTTP/1.1 as bytes: parses requests and formats responses."""

import errno
import re
from http import HTTPStatus

REQUEST_LINE = re.compile(rb"([A-Za-z-]+) (\S+) HTTP/1\.([01])\r\n")

# The host's limit on the headers of a request, in bytes.
MAX_HEAD = 64 << 10

# Headers that describe one hop, and are the host's to set.
HOP_BY_HOP = {"connection", "expect", "host", "keep-alive", "proxy-connection", "te", "transfer-encoding"}

REASONS = {status.value: status.phrase for status in HTTPStatus}

CONTINUE = b"HTTP/1.1 100 Continue\r\n\r\n"
LAST_CHUNK = b"0\r\n\r\n"

Headers = list[tuple[str, bytes]]


def unsupported(reason: str) -> OSError:
    return OSError(errno.ENOTSUP, f"jobq cannot send this HTTP request: {reason}")


class Request:
    """A request whose head has been parsed, and whose body is taken from the connection's buffer as it arrives."""

    def __init__(self, head: bytes) -> None:
        if not (line := REQUEST_LINE.match(head)):
            raise unsupported("its first line is malformed, or the body of the previous request was too long")
        self.method, self.target = line[1].decode(), line[2].decode("latin-1")
        self.is_http_1_0 = line[3] == b"0"
        fields = (field.partition(b":") for field in head[line.end() :].split(b"\r\n") if field)
        self._headers = [(name.decode("latin-1").lower(), value.strip()) for name, _, value in fields]
        self._check()
        self._chunked = bool(self.header("transfer-encoding"))
        # Bytes that are left of the body, or of its current chunk.
        self._left = 0 if self._chunked else int(self.header("content-length") or 0)
        self.is_complete = not self._chunked and not self._left

    @classmethod
    def take(cls, buffer: bytearray) -> "Request | None":
        """Removes the head of a request from `buffer`. Returns None if it is incomplete."""
        end = buffer.find(b"\r\n\r\n", 0, MAX_HEAD)
        if end < 0:
            if len(buffer) >= MAX_HEAD:
                raise unsupported(f"its headers exceed {MAX_HEAD >> 10} KiB")
            return None
        head = bytes(buffer[: end + 4])
        del buffer[: end + 4]
        return cls(head)

    def _check(self) -> None:
        if self.method == "CONNECT" or not self.target.startswith(("/", "*")):
            raise unsupported("a handler can't choose a proxy; set `proxy` under [http] in jobq.toml instead")
        if self.header("upgrade"):
            raise unsupported("a protocol upgrade, such as to WebSocket, is not available in the sandbox")
        if self.header("transfer-encoding") not in ("", "chunked"):
            raise unsupported("the only supported Transfer-Encoding is `chunked`")
        if self.header("transfer-encoding") and self.method in ("GET", "HEAD"):
            raise unsupported(f"the body of a {self.method} request needs a Content-Length; pass it as bytes")
        if not (self.header("content-length") or "0").isdecimal():
            raise unsupported("its Content-Length is not a number")

    def header(self, name: str) -> str:
        """Returns the values of a header in lower case, or "" if there is none."""
        return b",".join(value for each, value in self._headers if each == name).decode("latin-1").lower()

    def end_to_end_headers(self) -> Headers:
        return [(name, value) for name, value in self._headers if name not in HOP_BY_HOP]

    def take_body(self, buffer: bytearray, limit: int) -> bytes:
        """Removes up to `limit` bytes of the body from `buffer`. Returns b"" if more input is needed, or at the end."""
        if self._chunked and not self._left:
            self._take_chunk_header(buffer)
        data = bytes(buffer[: min(self._left, limit)])
        del buffer[: len(data)]
        self._left -= len(data)
        if not self._chunked:
            self.is_complete = not self._left
        return data

    def _take_chunk_header(self, buffer: bytearray) -> None:
        start = 2 if buffer.startswith(b"\r\n") else 0  # The end of the previous chunk.
        if (end := buffer.find(b"\r\n", start)) < 0:
            return
        try:
            self._left = int(buffer[start:end].partition(b";")[0], 16)
        except ValueError:
            raise unsupported("its chunked body is malformed") from None
        if self._left:
            del buffer[: end + 2]
        elif len(buffer) >= end + 4:
            if buffer[end + 2 : end + 4] != b"\r\n":
                raise unsupported("it has trailers")
            del buffer[: end + 4]
            self.is_complete = True


class Response:
    """Formats the response to `request`."""

    def __init__(self, request: Request, status: int, headers: Headers) -> None:
        self.closes = request.is_http_1_0 or "close" in request.header("connection")
        has_body = request.method != "HEAD" and status not in (204, 304)
        has_length = any(name == "content-length" for name, _ in headers)
        self._chunked = has_body and not has_length and not request.is_http_1_0
        lines = [f"HTTP/1.1 {status} {REASONS.get(status, '')}".encode()]
        lines += [name.encode() + b": " + value for name, value in headers if name not in HOP_BY_HOP]
        lines += [b"transfer-encoding: chunked"] * self._chunked + [b"connection: close"] * self.closes
        self.head = b"\r\n".join(lines) + b"\r\n\r\n"
        self.end = LAST_CHUNK if self._chunked else b""

    def frame(self, data: bytes) -> bytes:
        return b"%x\r\n%b\r\n" % (len(data), data) if self._chunked else data

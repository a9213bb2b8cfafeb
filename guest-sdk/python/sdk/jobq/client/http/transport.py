"""Sends requests with aiohttp."""

import asyncio
import io
import os
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, TypeVar
from urllib.parse import urlsplit

import aiohttp
import msgspec
from yarl import URL

from ...errors import JobqError
from ...values.duration import Duration, seconds
from ...values.encoding import Confidential
from .proxy import proxy_for
from .response import Response, no_response
from .retries import Retries

T = TypeVar("T")

# The longest that a long poll waits, in seconds.
MAX_WAIT = 30.0

# The shortest timeout of a request, in seconds.
MIN_TIMEOUT = 0.1

# The daemon waits for SQLite's write lock for half of the client's timeout, but at most for this many seconds.
MAX_LOCK_TIMEOUT = 30.0

# Above this many bytes, a body is sent only after `100 Continue`, so that a refusal doesn't reset the connection.
LARGE_BODY = 1 << 20

# A connection isn't reused after this many idle seconds. The daemon closes it after 10, and a request could race that.
KEEP_ALIVE = 5.0

# The share of a request's timeout that connecting may take. If it times out first, we know that nothing was sent.
CONNECT_SHARE = 0.9


@dataclass(frozen=True)
class Endpoint:
    """Where the daemon is, and how long to try to reach it."""

    url: str
    token: str | None = field(repr=False)
    timeout: float
    proxy: URL | None = field(repr=False)

    @classmethod
    def resolve(cls, url: str | None, token: str | None, timeout: Duration) -> "Endpoint":
        """Fills in the defaults. Raises `ValueError` if an argument is invalid."""
        if url is None:
            url = os.environ.get("JOBQ_URL") or "http://127.0.0.1:7440"
        parts = urlsplit(url if isinstance(url, str) else "")
        if parts.username is not None:
            raise ValueError("the daemon's URL can't contain credentials: pass `token=` or set JOBQ_TOKEN")
        if parts.scheme not in ("http", "https") or not parts.hostname or parts.port == 0 or set("?# ") & set(url):
            raise ValueError(f"{url!r} is not the address of a daemon: expected one such as http://127.0.0.1:7440")
        token = token or os.environ.get("JOBQ_TOKEN")
        if token and not (isinstance(token, str) and token.isascii() and token.isprintable()):
            raise ValueError("the token is invalid: expected printable ASCII, without a trailing newline")
        return cls(url.rstrip("/"), token, seconds(timeout), proxy_for(url))

    def headers(self) -> dict[str, str]:
        """Returns the headers that every request has."""
        return {"Authorization": f"Bearer {self.token}"} if self.token else {}

    def lock_timeout_parameter(self) -> str:
        """Returns the query parameter that makes the daemon report a held write lock before the request times out."""
        lock_timeout = min(MAX_LOCK_TIMEOUT, max(MIN_TIMEOUT, self.timeout) / 2)
        return f"lock_timeout={round(lock_timeout * 1000)}ms"


def new_session(**connector_options: Any) -> aiohttp.ClientSession:
    connector = aiohttp.TCPConnector(limit=0, keepalive_timeout=KEEP_ALIVE, **connector_options)
    return aiohttp.ClientSession(connector=connector, cookie_jar=aiohttp.DummyCookieJar())


def no_content(body: bytes | None) -> None:
    """The parser for requests to which the daemon responds with status 204."""
    if body is not None:
        raise ValueError("expected status 204")


def json_as(kind: type[T]) -> Callable[[bytes | None], T]:
    """Returns a parser for a JSON response with the shape of `kind`."""
    decoder = msgspec.json.Decoder(kind)
    return lambda body: decoder.decode(body or b"")


class Transport:
    def __init__(self, endpoint: Endpoint, session: aiohttp.ClientSession) -> None:
        self.endpoint = endpoint
        self._session = session
        self._headers = endpoint.headers()

    async def send(
        self,
        method: str,
        path: str,
        body: bytes | None,
        parse: Callable[[bytes | None], T],
        *,
        timeout: float | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> T:
        """Sends a request once. `parse` gets the body of a successful response, or `None` for status 204."""
        url = self.endpoint.url
        timeout = max(MIN_TIMEOUT, self.endpoint.timeout if timeout is None else timeout)
        limits = aiohttp.ClientTimeout(total=timeout, connect=CONNECT_SHARE * timeout, ceil_threshold=float("inf"))
        is_large = body is not None and len(body) > LARGE_BODY
        content_type = {} if body is None else {"Content-Type": "application/json"}
        try:
            async with self._session.request(
                method,
                url + path,
                data=io.BytesIO(body or b"") if is_large else body,
                headers={**self._headers, **content_type, **(headers or {})},
                timeout=limits,
                proxy=self.endpoint.proxy,
                allow_redirects=False,
                expect100=is_large,
                middlewares=[_send_once] if method in ("PUT", "DELETE") else None,
            ) as response:
                content = await response.read()
        except aiohttp.ClientHttpProxyError as refusal:
            # aiohttp's error is left out, because it shows the proxy's password.
            reason = f"the proxy in HTTPS_PROXY responded with status {refusal.status}"
            raise no_response(url, reason, was_sent=False, may_be_locked=False) from None
        except (aiohttp.ClientError, asyncio.TimeoutError, OSError) as cause:
            reason = str(cause) or f"timed out after {timeout:.3g} s"
            was_sent = not isinstance(cause, (aiohttp.ClientConnectorError, aiohttp.ConnectionTimeoutError))
            may_be_locked = method != "GET" and isinstance(cause, asyncio.TimeoutError)
            raise no_response(url, reason, was_sent=was_sent, may_be_locked=may_be_locked) from cause

        received = Response(url, response.status, response.headers, content)
        return received.result(parse, is_confidential=isinstance(body, Confidential))

    async def send_with_retries(
        self,
        method: str,
        path: str,
        body: bytes | None,
        parse: Callable[[bytes | None], T],
        *,
        timeout: float | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> T:
        """Repeats the identical request while the daemon is unreachable or unavailable, for up to `timeout`."""
        retries = Retries(self.endpoint.timeout if timeout is None else timeout)
        while True:
            try:
                return await self.send(method, path, body, parse, timeout=retries.time_left(), headers=headers)
            except JobqError as error:
                delay = retries.delay_after(error)
                if delay is None:
                    raise
            await asyncio.sleep(delay)


async def _send_once(request: aiohttp.ClientRequest, send: aiohttp.ClientHandlerType) -> aiohttp.ClientResponse:
    """Keeps aiohttp from repeating a PUT or DELETE whose connection breaks, which may already have taken effect.

    aiohttp has no option for this, but repeats a request only after the two errors that are converted here:
    https://github.com/aio-libs/aiohttp/blob/v3.12.0/aiohttp/client.py
    """
    try:
        return await send(request)
    except aiohttp.ClientConnectorError:
        raise
    except (aiohttp.ClientOSError, aiohttp.ServerDisconnectedError) as error:
        raise aiohttp.ClientConnectionError(str(error)) from error

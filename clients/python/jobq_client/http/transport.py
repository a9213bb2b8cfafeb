"""Sends requests, and turns everything but the expected response into an error."""

import asyncio
import io
import json
import os
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, TypeVar
from urllib.parse import urlsplit

import aiohttp
import msgspec

from ..duration import Duration, seconds
from ..encoding import Confidential
from ..errors import ConnectionFailed, JobqError, Unavailable, UnexpectedResponse, api_error
from .backoff import delays

T = TypeVar("T")

# The longest that a long poll waits, in seconds.
MAX_WAIT = 30.0

# The shortest timeout of a request, in seconds.
MIN_TIMEOUT = 0.1

# The daemon waits for SQLite's write lock for half of the client's timeout, but at most for this many seconds.
MAX_LOCK_TIMEOUT = 30.0

# Above this many bytes, a body is sent only after `100 Continue`, so that a refusal doesn't reset the connection.
LARGE_BODY = 1 << 20


@dataclass(frozen=True)
class Endpoint:
    """Where the daemon is, and how long to try to reach it."""

    url: str
    token: str | None = field(repr=False)
    timeout: float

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
        return cls(url.rstrip("/"), token, seconds(timeout))

    def lock_timeout_parameter(self) -> str:
        """Returns the query parameter that makes the daemon report a held write lock before the request times out."""
        lock_timeout = min(MAX_LOCK_TIMEOUT, max(MIN_TIMEOUT, self.timeout) / 2)
        return f"lock_timeout={round(lock_timeout * 1000)}ms"


def new_session(**connector_options: Any) -> aiohttp.ClientSession:
    # The daemon closes a connection after 10 idle seconds. Closing it first avoids sending a request into that race.
    connector = aiohttp.TCPConnector(limit=0, keepalive_timeout=5, **connector_options)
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
        self._headers = {"Authorization": f"Bearer {endpoint.token}"} if endpoint.token else {}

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
        is_large = body is not None and len(body) > LARGE_BODY
        content_type = {} if body is None else {"Content-Type": "application/json"}
        try:
            async with self._session.request(
                method,
                url + path,
                data=io.BytesIO(body or b"") if is_large else body,
                headers={**self._headers, **content_type, **(headers or {})},
                # Connecting times out first, which tells us that nothing was sent.
                timeout=aiohttp.ClientTimeout(total=timeout, connect=0.9 * timeout, ceil_threshold=float("inf")),
                allow_redirects=False,
                expect100=is_large,
                middlewares=[_send_once] if method in ("PUT", "DELETE") else None,
            ) as response:
                content = await response.read()
        except (aiohttp.ClientError, asyncio.TimeoutError, OSError) as cause:
            reason = str(cause) or f"timed out after {timeout:.3g} s"
            was_sent = not isinstance(cause, (aiohttp.ClientConnectorError, aiohttp.ConnectionTimeoutError))
            question = "Is the daemon running?"
            if was_sent and method != "GET" and isinstance(cause, asyncio.TimeoutError):
                question = "Does an open transaction, possibly your own, hold SQLite's write lock?"
                question += " If not, check the daemon and the network."
            error: JobqError = ConnectionFailed(f"no response from {url}: {reason}. {question}")
            error.outcome_unknown = was_sent
            raise error from cause

        status = response.status
        if status >= 400:
            wait = response.headers.get("Retry-After", "")
            raise api_error(status, _problem(response.content_type, content), float(wait) if wait.isdecimal() else None)
        if 200 <= status < 300:
            try:
                return parse(None if status == 204 else content)
            except (ValueError, LookupError, TypeError, msgspec.MsgspecError):
                # Whatever has responded may be echoing the request.
                shown = Confidential(content) if isinstance(body, Confidential) else content[:80]
                what = f"responded with status {status} and {shown!r}, which is not a jobq daemon's response"
        else:
            what = f"redirects to {response.headers.get('Location')} (status {status}), and redirects aren't followed"
        error = UnexpectedResponse(f"{url} {what}. Check the URL and any proxy in between.", status)
        error.outcome_unknown = True
        raise error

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
        deadline = time.monotonic() + (self.endpoint.timeout if timeout is None else timeout)
        backoff, outcome_unknown = delays(max_delay=1), False
        while True:
            try:
                left = deadline - time.monotonic()
                return await self.send(method, path, body, parse, timeout=left, headers=headers)
            except JobqError as error:
                error.outcome_unknown = outcome_unknown = outcome_unknown or error.outcome_unknown
                delay = max(next(backoff), getattr(error, "retry_after", None) or 0)
                is_redirect = isinstance(error, UnexpectedResponse) and error.status >= 300
                is_transient = isinstance(error, (ConnectionFailed, Unavailable)) and not is_redirect
                if not is_transient or time.monotonic() + delay > deadline:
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


def _problem(content_type: str, body: bytes) -> dict[str, Any]:
    """Parses the daemon's description of an error. Returns `{}` for a proxy's error page."""
    try:
        problem = json.loads(body) if content_type == "application/problem+json" else None
    except ValueError:
        return {}
    return problem if isinstance(problem, dict) and isinstance(problem.get("code"), str) else {}

"""Sends the requests of `ctx.http` outside the sandbox, with the same responses and errors."""

import urllib.parse

import aiohttp
from yarl import URL

from .. import http
from ..client.http.background import background

# The default and the maximum number of redirects, as in wit/handler.wit.
MAX_REDIRECTS = 5

# The punctuation that is valid in a URL.
_URL_PUNCTUATION = "!#$%&'()*+,/:;=?@[]"


def send(request: http.Request) -> http.Response:
    """Blocks until the whole response has arrived. Raises `HttpError`."""
    label = request.label
    try:
        return background().submit(_exchange(request)).result()
    except TimeoutError:
        raise http.Timeout(label, f": no complete response within {request.timeout:.3g} s") from None
    except aiohttp.ClientSSLError as error:
        raise http.TlsError(label, f": {error}") from None
    except aiohttp.ClientConnectorError as error:
        raise http.ConnectError(label, f": {error}") from None
    # The text of the other errors may contain the URL's path and query.
    except (ValueError, aiohttp.NonHttpUrlClientError):
        raise http.InvalidRequest(label, ": the method, the URL or a header is malformed") from None
    except (aiohttp.ClientError, OSError) as error:
        raise http.ProtocolError(label, f": the exchange failed with {type(error).__name__}") from None


async def _exchange(request: http.Request) -> http.Response:
    redirects = MAX_REDIRECTS if request.max_redirects is None else min(request.max_redirects, MAX_REDIRECTS)
    # For aiohttp, a timeout of 0 means none.
    timeout = aiohttp.ClientTimeout(total=None if request.timeout is None else max(request.timeout, 0.001))
    session = aiohttp.ClientSession(timeout=timeout, cookie_jar=aiohttp.DummyCookieJar(), trust_env=True)
    async with session:
        response = await session.request(
            request.method,
            _parse_url(request.url),
            headers=request.headers,
            data=request.body,
            skip_auto_headers=["Accept", "Content-Type"],
            allow_redirects=redirects > 0,
            max_redirects=redirects + 1,
            auto_decompress=request.header("accept-encoding") is None,
        )
        return http.Response(response.status, response.headers.items(), await response.read(), str(response.url))


def _parse_url(url: str) -> URL:
    """Escapes only what is invalid, such as a space, because normalizing the rest would break a signed URL."""
    if not url.isprintable():
        raise ValueError("the URL contains a control character")
    return URL(urllib.parse.quote(url, safe=_URL_PUNCTUATION), encoded=True)

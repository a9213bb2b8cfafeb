"""A proxy in front of a daemon, which lets a test delay, replace or lose each response."""

import threading
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from .daemon import Daemon

# Gets the method, the request's body and the daemon's response body. Returns the body to send, or `None` to disconnect.
Intercept = Callable[[str, bytes, bytes], bytes | None]


@contextmanager
def proxy(daemon: Daemon, intercept: Intercept) -> Iterator[str]:
    """Yields the URL of the proxy."""

    class Handler(BaseHTTPRequestHandler):
        def forward(self) -> None:
            request = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            with closing(HTTPConnection("127.0.0.1", daemon.port)) as connection:
                connection.request(self.command, self.path, request, dict(self.headers))
                response = connection.getresponse()
                body = intercept(self.command, request, response.read())
            if body is not None:
                self.send_response_only(response.status)
                self.send_header("Content-Type", response.getheader("Content-Type", ""))
                self.end_headers()
                self.wfile.write(body)

        do_GET = do_PUT = do_POST = do_DELETE = forward

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()

"""A client reaches a daemon with TLS through the proxy in `HTTPS_PROXY`.

A loopback address bypasses the proxy, so the URLs have the host 0.0.0.0, which leads to this machine too.
"""

import os
import threading
import traceback
import unittest
from base64 import b64encode
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from unittest.mock import patch

from jobq import Client, ConnectionFailed, JobqError


def enqueue(url: str, timeout: float = 0.2) -> None:
    Client(url, token="secret", timeout=timeout).enqueue("work", 1)


class ProxyTest(unittest.TestCase):
    def setUp(self) -> None:
        """Starts a proxy that refuses every tunnel, and names it in `HTTPS_PROXY`. It also stands in for the daemon."""
        tunnels: list[tuple[str, str | None, str | None]] = []

        class Handler(BaseHTTPRequestHandler):
            def do_CONNECT(self) -> None:
                tunnels.append((self.path, self.headers["Proxy-Authorization"], self.headers["Authorization"]))
                self.send_error(403)

            def log_message(self, format: str, *args: object) -> None:
                pass

        server = self.enterContext(ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        self.addCleanup(server.shutdown)
        self.port = server.server_port
        self.tunnels = tunnels
        self.enterContext(patch.dict(os.environ, {"HTTPS_PROXY": f"ana:hunter%32@127.0.0.1:{self.port}"}, clear=True))

    def test_the_proxy_gets_its_own_password_and_not_the_token(self) -> None:
        # The client retries until its timeout, which on a slow machine may come before the first request.
        for timeout in (0.2, 2, 60):
            with self.assertRaises(ConnectionFailed) as raised:
                enqueue(f"https://0.0.0.0:{self.port}", timeout)
            if self.tunnels:
                break
        self.assertFalse(raised.exception.may_have_been_added)
        self.assertNotIn("hunter", "".join(traceback.format_exception(raised.exception)))
        credentials = b64encode(b"ana:hunter2").decode()
        self.assertEqual(self.tunnels[0], (f"0.0.0.0:{self.port}", f"Basic {credentials}", None))

    def test_plain_http_this_machine_and_the_hosts_in_no_proxy_bypass_the_proxy(self) -> None:
        self.assertRaises(JobqError, enqueue, f"http://0.0.0.0:{self.port}")
        self.assertRaises(ConnectionFailed, enqueue, f"https://127.0.0.1:{self.port}")
        os.environ["NO_PROXY"] = "other.test, 0.0.0.0"
        self.assertRaises(ConnectionFailed, enqueue, f"https://0.0.0.0:{self.port}")
        self.assertEqual(self.tunnels, [])

    def test_an_invalid_proxy_is_refused_without_its_password(self) -> None:
        os.environ["HTTPS_PROXY"] = "http://ana:hunter2"
        with self.assertRaisesRegex(ValueError, "^HTTPS_PROXY is invalid") as raised:
            enqueue(f"https://0.0.0.0:{self.port}")
        self.assertNotIn("hunter", str(raised.exception))

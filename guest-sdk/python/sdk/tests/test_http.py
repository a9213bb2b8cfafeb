"""`ctx.http` in a worker. `handler/test_http.py` covers what doesn't depend on a connection."""

import gzip
import json
import threading
from collections.abc import Callable
from datetime import timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from jobq import Context, HttpError, Job, Response

from .daemon import WAIT_TIMEOUT, DaemonTest, wait_until
from .support.ports import reserve_port

ZIPPED = gzip.compress("ä".encode() * 1000)


class Site(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        match self.path.partition("?")[0].split("/")[1:]:
            case ["status", status]:
                self.reply(int(status), b"the reason")
            case ["busy"]:
                self.reply(429, headers=[("Retry-After", "3600")])
            case ["redirect", "0"]:
                self.reply(200, b"arrived")
            case ["redirect", count]:
                self.reply(302, headers=[("Location", f"/redirect/{int(count) - 1}")])
            case ["gzip"]:
                self.reply(200, ZIPPED, [("Content-Encoding", "gzip")])
            case ["cookies"]:
                self.reply(200, self.headers.get("Cookie", "").encode(), [("Set-Cookie", "a=1"), ("Set-Cookie", "b=2")])
            case ["cut"]:
                self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\nshort")
            case ["hang"]:
                # This returns once the client has given up.
                self.rfile.read()

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        headers = {name.lower(): value for name, value in self.headers.items()}
        self.reply(201, json.dumps({"path": self.path, "headers": headers, "body": body}).encode())

    def reply(self, status: int, body: bytes = b"", headers: list[tuple[str, str]] | None = None) -> None:
        self.send_response(status)
        for name, value in [*(headers or []), ("Content-Length", str(len(body)))]:
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: Any) -> None:
        pass


class HttpTest(DaemonTest):
    url: str

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        server = cls.enterClassContext(ThreadingHTTPServer(("127.0.0.1", 0), Site))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        cls.addClassCleanup(server.shutdown)
        cls.url = f"http://127.0.0.1:{server.server_port}"

    def setUp(self) -> None:
        self.call: Callable[[Context], object]
        self.start(lambda _, ctx: self.call(ctx))

    def run_job(self, call: Callable[[Context], object]) -> Job:
        """The job has two attempts, so that a retry differs from a fatal error."""
        self.call = call
        return self.ended(self.client.enqueue("work", max_attempts=2, timeout=WAIT_TIMEOUT).id)

    def response(self, path: str, method: str = "GET", **options: Any) -> Response:
        responses: list[Response] = []
        job = self.run_job(lambda ctx: responses.append(ctx.http.request(method, self.url + path, **options)))
        self.assertEqual(job.status, "completed", job.error)
        return responses[0]

    def failure(self, url: str, **options: Any) -> tuple[str, int, str]:
        """Returns the class of the error, the number of attempts, and the job's error."""

        def call(ctx: Context) -> None:
            try:
                ctx.http.get(f"{url}?token=secret", **options).raise_for_status()
            except HttpError as error:
                names.append(type(error).__name__)
                raise

        names: list[str] = []
        job = self.run_job(call)
        self.assertEqual(job.status, "dead")
        self.assertNotIn("secret", job.error or "")
        return names[0], job.attempts, job.error or ""

    def test_a_request_arrives_as_it_was_written(self) -> None:
        response = self.response("/a%2Fb", "POST", params={"q": "ä b"}, headers={"X-Key": "k"}, json={"n": "ä"})
        request = response.json()
        self.assertEqual((response.status, request["path"], request["body"]), (201, "/a%2Fb?q=%C3%A4+b", '{"n":"ä"}'))
        self.assertEqual((request["headers"]["x-key"], request["headers"]["content-type"]), ("k", "application/json"))
        self.assertNotIn("content-type", self.response("/", "POST", content=b"raw").json()["headers"])

    def test_a_url_is_escaped_but_not_normalized(self) -> None:
        for path, sent in (("/a b?c={d e}", "/a%20b?c=%7Bd%20e%7D"), ("/a/../%2e?q='", "/a/../%2e?q='")):
            self.assertEqual(self.response(path, "POST", content="").json()["path"], sent)

    def test_headers_may_repeat_and_cookies_are_not_kept(self) -> None:
        for _ in range(2):
            response = self.response("/cookies")
            self.assertEqual((response.headers.get_list("set-cookie"), response.text), (["a=1", "b=2"], ""))

    def test_a_status_is_an_error_only_on_request_and_then_decides_the_outcome(self) -> None:
        self.assertEqual(self.response("/status/500").status, 500)
        for status, attempts in ((404, 1), (503, 2)):
            error = f"GET {self.url} answered {status}; body: the reason"
            self.assertEqual(self.failure(f"{self.url}/status/{status}"), ("StatusError", attempts, error))

    def test_retry_after_delays_the_next_attempt(self) -> None:
        self.call = lambda ctx: ctx.http.get(f"{self.url}/busy").raise_for_status()
        id = self.client.enqueue("work").id
        wait_until("the attempt has failed", lambda: self.outcomes(id) == ["failed"])
        job = self.client.get(id)
        self.assertGreaterEqual(job.scheduled_at - job.created_at, timedelta(hours=1))

    def test_five_redirects_are_followed(self) -> None:
        response = self.response("/redirect/5")
        self.assertEqual((response.text, response.url), ("arrived", f"{self.url}/redirect/0"))
        for options in ({}, {"max_redirects": 9}):
            self.assertEqual(self.failure(f"{self.url}/redirect/6", **options)[:2], ("ProtocolError", 2))

    def test_a_request_can_allow_fewer_redirects(self) -> None:
        self.assertEqual(self.response("/redirect/1", max_redirects=1).text, "arrived")
        self.assertEqual(self.failure(f"{self.url}/redirect/2", max_redirects=1)[:2], ("ProtocolError", 2))
        self.assertEqual(self.response("/redirect/1", max_redirects=0).headers["location"], "/redirect/0")

    def test_gzip_is_decoded_unless_the_handler_has_asked_for_it(self) -> None:
        self.assertEqual(self.response("/gzip").text, "ä" * 1000)
        self.assertEqual(self.response("/gzip", headers={"Accept-Encoding": "gzip"}).content, ZIPPED)

    def test_a_timeout_is_retried(self) -> None:
        for timeout in (0.05, 0):
            self.assertEqual(self.failure(f"{self.url}/hang", timeout=timeout)[:2], ("Timeout", 2))

    def test_a_refused_connection_is_retried(self) -> None:
        with reserve_port() as closed:
            self.assertEqual(self.failure(f"http://127.0.0.1:{closed.getsockname()[1]}/")[:2], ("ConnectError", 2))

    def test_a_failed_handshake_is_retried(self) -> None:
        self.assertEqual(self.failure(self.daemon.url.replace("http", "https"))[:2], ("TlsError", 2))

    def test_a_response_that_ends_early_is_retried(self) -> None:
        self.assertEqual(self.failure(f"{self.url}/cut")[:2], ("ProtocolError", 2))

    def test_a_malformed_request_is_fatal(self) -> None:
        for url in ("example.com/path", "ftp://127.0.0.1/", "http://127.0.0.1:port/", f"{self.url}/a\nb"):
            with self.subTest(url):
                self.assertEqual(self.failure(url)[:2], ("InvalidRequest", 1))
        self.assertEqual(self.failure(self.url, headers={"a": "b\r\nc: d"})[:2], ("InvalidRequest", 1))

import http.server
import json
import os
import pathlib
import socket
import tempfile
import threading
import unittest
from unittest import mock

from jobq.testing import FakeContext, replay


class ReplayTest(unittest.TestCase):
    def setUp(self):
        scratch = tempfile.TemporaryDirectory()
        self.addCleanup(scratch.cleanup)
        self.file = pathlib.Path(scratch.name, "requests.json")

    def test_a_file_answers_requests_in_any_order(self):
        entries = [
            {"method": "GET", "url": "https://a.test/1", "response": {"status": 404, "body": "no"}},
            {
                "method": "POST",
                "url": "https://a.test/",
                "json": {"n": 1},
                "response": {"json": {"id": 7}, "headers": {"x": ["a", "b"]}},
            },
        ]
        self.file.write_text(json.dumps(entries))
        ctx = FakeContext(http=replay(self.file))
        posted = ctx.http.post("https://a.test/", json={"n": 1})
        self.assertEqual((posted.json(), posted.headers["x"], posted.url), ({"id": 7}, "a, b", "https://a.test/"))
        self.assertEqual(ctx.http.get("https://a.test/1").status_code, 404)
        with self.assertRaisesRegex(AssertionError, "has no response for GET https://a.test/1"):
            ctx.http.get("https://a.test/1")

    def test_the_body_must_match(self):
        self.file.write_text('[{"method": "POST", "url": "https://a.test/", "json": 1, "response": {}}]')
        with self.assertRaisesRegex(AssertionError, "remaining:\n  POST https://a.test/"):
            FakeContext(http=replay(self.file)).http.post("https://a.test/", json=2)

    def test_requests_are_recorded_and_replayed(self):
        class Server(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers["content-length"]))
                self.send_response(201)
                self.send_header("content-type", "application/json")
                self.end_headers()
                self.wfile.write(b'{"got": ' + body + b"}")

            def log_message(self, *args):
                pass

        server = http.server.HTTPServer(("127.0.0.1", 0), Server)
        self.addCleanup(server.server_close)
        threading.Thread(target=server.handle_request, daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}/"

        def post(send):
            answer = FakeContext(http=send).http.post(url, json=[1], headers={"authorization": "secret"})
            return answer.status_code, answer.json()

        with mock.patch.dict(os.environ, JOBQ_RECORD="1"):
            self.assertEqual(post(replay(self.file)), (201, {"got": [1]}))
        self.assertNotIn("secret", self.file.read_text())
        with mock.patch.dict(os.environ, JOBQ_RECORD=""):
            self.assertEqual(post(replay(self.file)), (201, {"got": [1]}))


class NetworkTest(unittest.TestCase):
    def test_a_library_connects_only_if_the_test_allows_it(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as server:

            def handle(payload: object, ctx: object) -> None:
                with socket.socket() as connection:
                    connection.connect(server.getsockname())

            with self.assertRaisesRegex(RuntimeError, "network=True"):
                FakeContext().run(handle, {})
            FakeContext(network=True).run(handle, {})

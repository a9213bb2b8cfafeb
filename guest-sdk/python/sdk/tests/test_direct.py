"""Lone calls, which `Client` sends from the calling thread, against servers that behave in unusual ways."""

import os
import queue
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import unittest
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from http.client import parse_headers
from pathlib import Path
from unittest.mock import patch

from jobq import Client, ConnectionFailed

from .daemon import WAIT_TIMEOUT
from .support.ports import reserve_port
from .test_batching import simultaneously

# Responds to a request on the socket, and returns whether to keep the connection open.
Step = Callable[[socket.socket], bool]


def body(id: str) -> bytes:
    return b'{"id":"%s","added":true,"replaced":false}' % id.encode()


def created(id: str) -> bytes:
    return b"HTTP/1.1 201 Created\r\nContent-Length: %d\r\n\r\n%s" % (len(body(id)), body(id))


def send(data: bytes, keep_open: bool = True) -> Step:
    def step(stream: socket.socket) -> bool:
        stream.sendall(data)
        return keep_open

    return step


class Server:
    """Answers each request with the next step."""

    def __init__(self, steps: list[Step], tls: ssl.SSLContext | None = None) -> None:
        self._steps = steps
        self._tls = tls
        # The reservation keeps other tests from getting the port after `stop_listening`.
        self.reservation = reserve_port()
        self._listener = socket.create_server(self.reservation.getsockname())
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self._listener.getsockname()[1]}"
        self.requests: list[tuple[bytes, dict[str, str]]] = []
        self.closed: queue.Queue[None] = queue.Queue()
        threading.Thread(target=self._accept, daemon=True).start()

    def stop_listening(self) -> None:
        with suppress(OSError):
            self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()

    def _accept(self) -> None:
        with suppress(OSError):
            while True:
                stream, _ = self._listener.accept()
                threading.Thread(target=self._serve, args=[stream], daemon=True).start()

    def _serve(self, stream: socket.socket) -> None:
        with suppress(OSError):
            if self._tls:
                stream = self._tls.wrap_socket(stream, server_side=True)
            with stream, stream.makefile("rb") as reader:
                while line := reader.readline():
                    headers = dict(parse_headers(reader))
                    reader.read(int(headers["Content-Length"]))
                    self.requests.append((line, headers))
                    if not self._steps.pop(0)(stream):
                        break
        self.closed.put(None)


class DirectTest(unittest.TestCase):
    def serve(self, *steps: Step, tls: ssl.SSLContext | None = None) -> Server:
        self.server = Server(list(steps), tls)
        self.addCleanup(self.server.reservation.close)
        self.addCleanup(self.server.stop_listening)
        self.client = Client(self.server.url, timeout=WAIT_TIMEOUT)
        return self.server

    def test_a_lone_call_needs_no_other_thread(self) -> None:
        self.serve(send(created("1")), send(created("2")))
        self.client.enqueue("work")
        with ThreadPoolExecutor() as pool, simultaneously():
            # The client would reconnect through the blocked thread if its connection had been idle for long.
            with patch("jobq.client.http.blocking.KEEP_ALIVE", WAIT_TIMEOUT):
                self.assertEqual(pool.submit(self.client.enqueue, "work").result(WAIT_TIMEOUT).id, "2")

    def test_a_slow_call_does_not_hold_up_others(self) -> None:
        def respond_after_another_call(stream: socket.socket) -> bool:
            return send(created("after " + self.client.enqueue("work").id))(stream)

        self.serve(respond_after_another_call, send(created("other")))
        self.assertEqual(self.client.enqueue("work").id, "after other")

    def test_each_request_has_its_own_token_and_the_prefix_of_the_url(self) -> None:
        server = self.serve(send(created("1")), send(created("2")), send(created("3")))
        for token in ("a", "b", None):
            Client(server.url + "/queue", token=token, timeout=WAIT_TIMEOUT).enqueue("work")
        tokens = [headers.get("Authorization") for _, headers in server.requests]
        self.assertEqual(tokens, ["Bearer a", "Bearer b", None])
        self.assertTrue(all(line.startswith(b"POST /queue/v1/jobs?") for line, _ in server.requests))

    def test_every_framing_of_a_response_is_understood(self) -> None:
        chunks = b"".join(b"1\r\n%c\r\n" % byte for byte in body("chunked")) + b"0\r\n\r\n"
        self.serve(
            send(b"HTTP/1.1 201 Created\r\nTransfer-Encoding: chunked\r\n\r\n" + chunks),
            send(b"HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n" + created("hinted")),
            send(b"HTTP/1.0 201 Created\r\n\r\n" + body("closed"), keep_open=False),
            send(created("large").replace(b"\r\n", b"\r\nX: %s\r\n" % (b"x" * 100_000), 1)),
        )
        ids = [self.client.enqueue("work").id for _ in range(4)]
        self.assertEqual(ids, ["chunked", "hinted", "closed", "large"])

    def test_a_broken_response_is_retried_with_the_same_key(self) -> None:
        server = self.serve(
            send(b"", keep_open=False),
            send(created("truncated")[:-1], keep_open=False),
            send(b"SSH-2.0-OpenSSH\r\n"),
            send(created("twice") * 2),
            send(created("whole")),
        )
        self.assertEqual(self.client.enqueue("work").id, "whole")
        self.assertEqual(len({headers["Idempotency-Key"] for _, headers in server.requests}), 1)

    def test_nothing_is_sent_on_a_connection_that_the_server_has_closed(self) -> None:
        server = self.serve(send(created("1"), keep_open=False))
        self.client.enqueue("work")
        server.closed.get(timeout=WAIT_TIMEOUT)
        server.stop_listening()
        with self.assertRaisesRegex(ConnectionFailed, "Nothing was added"):
            Client(server.url, timeout=0).enqueue("work")

    def test_the_timeout_ends_a_response_that_never_does(self) -> None:
        def stream_for_ever(stream: socket.socket) -> bool:
            stream.sendall(b"HTTP/1.1 201 Created\r\n\r\n")
            while True:
                stream.sendall(b" ")

        server = self.serve(stream_for_ever)
        with self.assertRaisesRegex(ConnectionFailed, "timed out"):
            Client(server.url, timeout="0.5s").enqueue("work")

    def test_an_interrupted_call_leaves_its_response_to_nobody(self) -> None:
        is_interrupted = threading.Event()

        def interrupt(stream: socket.socket) -> bool:
            signal.pthread_kill(threading.main_thread().ident or 0, signal.SIGINT)
            is_interrupted.wait()
            return send(created("interrupted"))(stream)

        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))
        server = self.serve(interrupt, send(created("next")))
        with self.assertRaises(KeyboardInterrupt):
            self.client.enqueue("work")
        is_interrupted.set()
        server.closed.get(timeout=WAIT_TIMEOUT)
        self.assertEqual(self.client.enqueue("work").id, "next")

    def test_a_timeout_that_a_signal_handler_raises_reaches_the_caller(self) -> None:
        def time_out(*_: object) -> None:
            raise TimeoutError("the caller's")

        def send_signal(_: socket.socket) -> bool:
            signal.pthread_kill(threading.main_thread().ident or 0, signal.SIGUSR1)
            return True

        self.addCleanup(signal.signal, signal.SIGUSR1, signal.signal(signal.SIGUSR1, time_out))
        self.serve(send_signal, send(created("retried")))
        with self.assertRaisesRegex(TimeoutError, "the caller's"):
            self.client.enqueue("work")

    def test_sockets_that_gevent_has_patched_work_with_real_threads(self) -> None:
        server = self.serve(send(created("1")))
        program = """if True:
            import gevent.monkey; gevent.monkey.patch_all(thread=False, select=False)
            import sys, jobq
            jobq.Client(sys.argv[1], timeout=600).enqueue("work")"""
        subprocess.run([sys.executable, "-c", program, server.url], check=True, timeout=WAIT_TIMEOUT)

    def test_a_key_cannot_inject_a_header(self) -> None:
        server = self.serve(send(created("1")))
        with self.assertRaises(ValueError):
            self.client.enqueue("work", idempotency_key="a\r\nAuthorization: Bearer b")
        self.assertEqual(server.requests, [])

    def test_tls_needs_a_trusted_certificate_for_the_host(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        pem = Path(directory.name, "both.pem")
        create = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -addext subjectAltName=IP:127.0.0.1"
        subprocess.run([*create.split(), "-keyout", pem, "-out", pem], check=True, capture_output=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(pem)
        server = self.serve(send(created("1")), send(created("2")), tls=tls)

        def enqueue_twice(url: str, timeout: float, **env: str) -> str:
            program = f"import jobq; c = jobq.Client({url!r}, timeout={timeout})\n"
            program += "print(c.enqueue('work').id, c.enqueue('work').id)"
            ended = subprocess.run([sys.executable, "-c", program], env=os.environ | env, capture_output=True)
            return (ended.stdout + ended.stderr).decode()

        self.assertIn("Nothing was added", enqueue_twice(server.url, 0))
        other_name = server.url.replace("127.0.0.1", "localhost")
        self.assertIn("Nothing was added", enqueue_twice(other_name, 0, SSL_CERT_FILE=str(pem)))
        self.assertEqual(enqueue_twice(server.url, WAIT_TIMEOUT, SSL_CERT_FILE=str(pem)), "1 2\n")

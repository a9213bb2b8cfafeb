import os
import signal
import socket
import subprocess
import sys
import unittest
from http.client import parse_headers
from io import BufferedReader

from .daemon import WAIT_TIMEOUT

NO_JOBS = b'HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 11\r\n\r\n{"jobs":[]}'


def read_request(stream: BufferedReader) -> bytes:
    """Returns the request's first line."""
    line = stream.readline()
    headers = parse_headers(stream)
    stream.read(int(headers.get("Content-Length", 0)))
    return line


class OrphanTest(unittest.TestCase):
    def test_the_long_poll_of_a_killed_worker_ends_although_its_pool_lives_on(self) -> None:
        # The test stands in for the daemon, which doesn't show when a long poll begins or ends.
        server = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        server.settimeout(WAIT_TIMEOUT)
        command = [sys.executable, "-m", "tests.pooling", f"http://127.0.0.1:{server.getsockname()[1]}"]
        worker = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True)
        self.enterContext(worker)
        self.addCleanup(os.killpg, worker.pid, signal.SIGKILL)
        assert worker.stdin and worker.stdout

        connection = self.enterContext(server.accept()[0])
        connection.settimeout(WAIT_TIMEOUT)
        requests = self.enterContext(connection.makefile("rb"))
        self.assertIn(b"/v1/work/claim", read_request(requests))
        worker.stdin.close()
        self.assertEqual(worker.stdout.readline(), b"forked\n")

        # The fork has left the worker's own connection intact.
        connection.sendall(NO_JOBS)
        self.assertIn(b"/v1/work/claim", read_request(requests))

        worker.kill()
        worker.wait()
        self.assertEqual(requests.read(), b"")

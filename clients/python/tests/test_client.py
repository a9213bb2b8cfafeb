import sqlite3
import subprocess
import sys
import threading
from contextlib import closing
from datetime import datetime, timedelta, timezone
from http.server import BaseHTTPRequestHandler, HTTPServer
from unittest.mock import patch

from jobq_client import (
    BadRequest,
    Client,
    ConnectionFailed,
    DatabaseLocked,
    JobFailed,
    JobOptions,
    NewJob,
    NotFound,
    TooLarge,
    UnexpectedResponse,
    WaitTimeout,
    WrongState,
)

from .daemon import WAIT_TIMEOUT, DaemonTest, reserve_port
from .proxy import Proxy


class ClientTest(DaemonTest):
    def test_options_reach_the_job(self) -> None:
        at = datetime(2100, 1, 2, 3, 4, 5, tzinfo=timezone.utc)
        added = self.client.enqueue(
            "work",
            {"n": 1, "text": "ä"},
            at=at,
            priority=5,
            max_attempts=7,
            timeout=timedelta(seconds=90),
            key="options",
            replace=True,
            max_wait="2h",
            unique_for=60,
            group="g",
            tags={"customer": "42"},
            start_within="1d",
        )
        job = self.client.get(added.id)
        self.assertTrue(added.added)
        self.assertEqual(
            (job.payload, job.scheduled_at, job.priority, job.max_attempts), ({"n": 1, "text": "ä"}, at, 5, 7)
        )
        self.assertEqual(
            (job.key, job.group, job.tags, job.raw["timeout_ms"]), ("options", "g", {"customer": "42"}, 90_000)
        )
        for options in (JobOptions(after=[added.id]), JobOptions(after_settled=[added.id])):
            child = self.client.enqueue("work", **options)
            self.assertEqual([parent["id"] for parent in self.client.get(child.id).raw["parents"]], [added.id])

    def test_a_key_is_held_by_one_job(self) -> None:
        first = self.client.enqueue("work", key="held", in_="1h")
        second = self.client.enqueue("work", key="held")
        self.assertEqual((second.id, second.added), (first.id, False))

    def test_many_jobs_are_added_together_or_not_at_all(self) -> None:
        first, second = self.client.enqueue_many(
            [NewJob("work", ref="first", in_="1h"), NewJob("other", after=["first"])]
        )
        self.assertEqual(self.client.get(second.id).raw["parents"][0]["id"], first.id)
        with self.assertRaises(BadRequest) as refused:
            self.client.enqueue_many([NewJob("work", key="none"), NewJob("work", max_attempts=0)])
        self.assertEqual([error["index"] for error in refused.exception.errors], [1])
        self.assertTrue(self.client.enqueue("work", key="none", in_="1h").added)

    def test_a_job_whose_response_is_lost_is_added_once(self) -> None:
        proxy = Proxy(self.daemon.port)
        self.addCleanup(proxy.close)
        proxy.lose("/v1/jobs?", "request", "response")
        client = Client(proxy.url)
        added = client.enqueue("work", in_="1h", tags={"test": "lost"})
        self.assertTrue(proxy.has_lost_all())
        jobs = self.client.request("GET", "/v1/jobs", params={"tag": "test=lost"})["jobs"]
        self.assertEqual([job["id"] for job in jobs], [added.id])

    def test_requests_outlast_a_restart(self) -> None:
        waiting = self.client.enqueue("work", in_="1h")
        self.daemon.kill()
        self.daemon.start()
        # This isn't repeated, so it mustn't use the connection that the old daemon has closed.
        self.client.cancel(waiting.id)
        self.daemon.kill()
        added = []
        thread = threading.Thread(target=lambda: added.append(self.client.enqueue("work", in_="1h")))
        thread.start()
        self.daemon.start()
        thread.join()
        self.assertEqual(self.client.get(added[0].id).status, "pending")

    def test_waiting_ends_with_the_job(self) -> None:
        id = self.client.enqueue("work", in_="1h").id
        with self.assertRaises(WaitTimeout):
            self.client.wait(id, timeout="10ms")
        self.client.cancel(id)
        with self.assertRaises(JobFailed) as failed:
            self.client.wait(id)
        self.assertEqual(failed.exception.job.status, "cancelled")
        self.client.retry(id)
        self.assertEqual(self.client.get(id).status, "pending")

    def test_errors_have_types(self) -> None:
        with self.assertRaises(NotFound) as missing:
            self.client.get("missing")
        self.assertEqual((missing.exception.status, missing.exception.code), (404, "not_found"))
        id = self.client.enqueue("work", in_="1h").id
        self.client.cancel(id)
        with self.assertRaises(WrongState):
            self.client.cancel(id)
        with self.assertRaisesRegex(NotFound, "no_such_type"):
            self.client.enqueue("no_such_type")
        with self.assertRaisesRegex(TypeError, "no option prio"):
            self.client.enqueue("work", prio=1)  # type: ignore[call-arg]
        with self.assertRaisesRegex(ValueError, "soon"):
            self.client.enqueue("work", in_="soon")
        with reserve_port() as closed, self.assertRaisesRegex(ConnectionFailed, "Is the daemon running"):
            Client(f"http://127.0.0.1:{closed.getsockname()[1]}", timeout=0).get("1")

    def test_settings_come_from_the_environment(self) -> None:
        with patch.dict("os.environ", {"JOBQ_URL": self.daemon.url, "JOBQ_TOKEN": "secret"}):
            client = Client()
        self.assertEqual(client.url, self.daemon.url)
        self.assertEqual(client.endpoint.token, "secret")

    def test_invalid_settings_are_refused(self) -> None:
        for url in ("", "127.0.0.1:7440", "ftp://host", "http://host:port", "http://a:b@host", "http://host?x"):
            with self.subTest(url), self.assertRaises(ValueError):
                Client(url)
        with self.assertRaisesRegex(ValueError, "newline"):
            Client(token="secret\n")
        with self.assertRaisesRegex(ValueError, "table"):
            Client(table='jobs"; --')

    def test_a_payload_that_is_too_large_is_refused(self) -> None:
        with self.assertRaises(TooLarge) as refused:
            self.client.enqueue("work", "x" * 30_000_000)
        self.assertFalse(refused.exception.may_have_been_added)

    def test_an_enqueue_behind_the_callers_own_lock_adds_nothing(self) -> None:
        with closing(sqlite3.connect(self.daemon.path / "jobq.db", timeout=WAIT_TIMEOUT)) as db:
            db.execute("BEGIN IMMEDIATE")
            with patch("jobq_client.http.enqueuer.MAX_LOCK_TIMEOUT", 0.1):
                with self.assertRaisesRegex(DatabaseLocked, "connection=") as refused:
                    self.client.enqueue("work", tags={"test": "locked"})
        self.assertFalse(refused.exception.may_have_been_added)
        later = self.client.enqueue("work", in_="1h", tags={"test": "locked"})
        self.assertEqual(self.tagged("test=locked"), [later.id])

    def test_only_the_daemons_response_counts_as_success(self) -> None:
        class Impostor(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                self.rfile.read(int(self.headers["Content-Length"]))
                self.send_response(status)
                self.send_header("Location", f"{daemon_url}{self.path}")
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *args: object) -> None: ...

        daemon_url = self.daemon.url
        server = self.enterContext(HTTPServer(("127.0.0.1", 0), Impostor))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        client = Client(f"http://127.0.0.1:{server.server_port}", timeout=WAIT_TIMEOUT)
        for status, body in [(308, b""), (302, b""), (200, b""), (200, b"<html>"), (200, b"{}"), (204, b"")]:
            with self.subTest(status=status, body=body), self.assertRaises(UnexpectedResponse):
                # An enqueue would retry all but the redirects until its timeout.
                client.enqueue("work") if status >= 300 else client.cancel("1")

    def test_under_gevent_the_clients_event_loop_is_invisible(self) -> None:
        program = """if True:
            import gevent.monkey; gevent.monkey.patch_all()
            import asyncio, sys, jobq_client
            jobq_client.Client(sys.argv[1], timeout=600).enqueue("work", in_="1h")
            assert asyncio._get_running_loop() is None"""
        subprocess.run([sys.executable, "-c", program, self.daemon.url], check=True, timeout=WAIT_TIMEOUT)

    def test_a_client_works_across_forks_and_after_the_main_thread_has_ended(self) -> None:
        url = self.daemon.url.replace("127.0.0.1", "localhost")
        subprocess.run([sys.executable, "-m", "tests.forking", url], check=True, timeout=WAIT_TIMEOUT)
        self.assertEqual(len(self.tagged("test=fork")), 8)

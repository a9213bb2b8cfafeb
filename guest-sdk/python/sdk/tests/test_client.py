import subprocess
import sys
import threading
from datetime import datetime, timedelta, timezone
from typing import Any
from unittest.mock import patch

from jobq import (
    BadRequest,
    Client,
    ConnectionFailed,
    JobFailed,
    JobOptions,
    NewJob,
    NotFound,
    WaitTimeout,
    WrongState,
)

from .daemon import WAIT_TIMEOUT, DaemonTest
from .support.ports import reserve_port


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
        with self.assertRaisesRegex(WaitTimeout, r"pending after 0\.01 s$"):
            self.client.wait(id, timeout=0.01)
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
        with self.assertRaisesRegex(TypeError, "no option prio: expected one of in_, at, priority"):
            self.client.enqueue("work", prio=1)  # type: ignore[call-arg]
        with self.assertRaisesRegex(ValueError, "soon"):
            self.client.enqueue("work", in_="soon")
        with reserve_port() as closed, self.assertRaisesRegex(ConnectionFailed, "Is the daemon running"):
            Client(f"http://127.0.0.1:{closed.getsockname()[1]}", timeout=0).get("1")

    def test_a_naive_start_time_is_refused(self) -> None:
        with self.assertRaisesRegex(ValueError, "`at` has no time zone.*astimezone"):
            self.client.enqueue("work", at=datetime(2100, 1, 2))

    def test_an_id_must_be_a_string(self) -> None:
        added: Any = self.client.enqueue("work", in_="1h")
        for method in (self.client.get, self.client.wait, self.client.cancel, self.client.retry):
            with self.subTest(method.__name__), self.assertRaisesRegex(TypeError, r"Enqueued.*`job\.id`"):
                method(added)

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

    def test_under_gevent_the_clients_event_loop_is_invisible(self) -> None:
        program = """if True:
            import gevent.monkey; gevent.monkey.patch_all()
            import asyncio, sys, jobq
            jobq.Client(sys.argv[1], timeout=600).enqueue("work", in_="1h")
            assert asyncio._get_running_loop() is None"""
        subprocess.run([sys.executable, "-c", program, self.daemon.url], check=True, timeout=WAIT_TIMEOUT)

    def test_a_client_works_across_forks_and_after_the_main_thread_has_ended(self) -> None:
        url = self.daemon.url.replace("127.0.0.1", "localhost")
        subprocess.run([sys.executable, "-m", "tests.forking", url], check=True, timeout=WAIT_TIMEOUT)
        self.assertEqual(len(self.tagged("test=fork")), 8)

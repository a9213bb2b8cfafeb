"""Requests that need SQLite's write lock while a connection of the application holds it."""

import json
import sqlite3
from collections.abc import Iterator
from contextlib import closing, contextmanager
from queue import SimpleQueue
from threading import Event
from typing import Any

from tests.daemon import WAIT_TIMEOUT

from . import proxy as faults
from .proxy import Exchange
from .scenario import Scenario, value

STEP: list[Any] = ["step", "charge", [["note", "charged"], ["enqueue", "other"], value("receipt")]]
SLEEP: list[Any] = ["sleep", "nap", "1ms"]


class PythonLocks(Scenario):
    @contextmanager
    def locked(self) -> Iterator[None]:
        """Holds the write lock, and makes the daemon give up on it as early as it can."""
        self.proxy.always(".*", faults.shorten_lock_timeout)
        with closing(sqlite3.connect(self.daemon.directory / "jobq.db", timeout=WAIT_TIMEOUT)) as db:
            db.execute("BEGIN IMMEDIATE")
            yield
            self.proxy.always(".*", faults.relay)

    def lock_until_failure(self, id: str, gate: str) -> None:
        """Holds the lock from `gate` until the handler has ended, as the handler's own transaction would."""
        reports: SimpleQueue[bytes] = SimpleQueue()

        def record(exchange: Exchange) -> None:
            reports.put(exchange.body())
            faults.relay(exchange)

        self.proxy.once("/v1/work/fail", record)
        self.adapter.wait_for(note=gate, job=id)
        with self.locked():
            self.adapter.open(gate)
            error = json.loads(reports.get(timeout=WAIT_TIMEOUT))["error"]
        self.assertRegex(error, "DatabaseLocked: .*possibly the handler's own, holds SQLite's write lock.*commit")

    def test_a_step_or_wait_names_the_lock_and_the_job_is_retried(self) -> None:
        scripts: dict[str, list[list[Any]]] = {
            "a step": [STEP],
            "a sleep": [SLEEP],
            "a wait for a signal": [["signal", "go", None]],
            "a wait for jobs": [value([]), ["join", "children"]],
            "a caught step": [["catch", [STEP]]],
            "a caught sleep": [["catch", [SLEEP]], STEP],
        }
        self.start_worker()
        for name, script in scripts.items():
            with self.subTest(name):
                id = self.add(["note", name], ["wait", name], *script)
                self.daemon.client.send_signal(id, "go")
                self.lock_until_failure(id, name)
                outcomes = [outcome for outcome in self.outcomes(id) if outcome != "snoozed"]
                self.assertEqual(outcomes, ["failed", "completed"])
                self.assertLessEqual(len(self.notes("charged", id)), 1)

    def test_a_step_that_ends_under_the_lock_is_not_recorded(self) -> None:
        """The step's own writes are rolled back with the handler's transaction, so it has to run again."""
        self.start_worker()
        id = self.add(["step", "write", [["enqueue", "other"], ["note", "written"], ["wait", "written"]]])
        self.lock_until_failure(id, "written")
        self.assertEqual((self.outcomes(id), self.follow_ups(id)), (["failed", "completed"], 1))
        self.assertEqual([note["interrupted"] for note in self.notes("written", id)], [0, 1])

    def test_a_handler_cannot_skip_a_wait_by_catching_the_error(self) -> None:
        locked = faults.early(503, b'{"code": "database_locked", "detail": "locked"}')
        self.proxy.once("/v1/work/step/wait-for-first", locked)
        self.start_worker()
        id = self.add(["catch", [["signal", "approval", None]]], STEP)
        self.suspended(id)
        self.assertEqual(self.notes("charged", id), [])

    def test_an_unsent_log_line_does_not_hide_the_lock_from_a_wait(self) -> None:
        self.start_worker()
        id = self.add(["note", "begun"], ["wait", "locked"], ["log", "a line"], ["catch", [SLEEP]], ["note", "caught"])
        self.adapter.wait_for(note="begun")
        with self.locked():
            self.adapter.open("locked")
            self.adapter.wait_for(note="caught")
        self.assertEqual((self.outcomes(id)[0], self.ended(id)["status"]), ("failed", "completed"))

    def test_a_log_and_a_result_outlast_the_lock(self) -> None:
        self.start_worker()
        id = self.add(["note", "begun"], ["wait", "locked"], ["log", "a line"], value("done"))
        self.adapter.wait_for(note="begun")
        with self.locked():
            self.adapter.open("locked")
            self.adapter.wait_for_log("holds SQLite's write lock")
        self.assertEqual((self.outcomes(id), self.ended(id)["result"]), (["completed"], '"done"'))
        log = json.dumps(self.daemon.client.request("GET", f"/v1/jobs/{id}/logs"))
        self.assertEqual(log.count("a line"), 1)

    def test_a_signal_or_a_cancellation_names_the_lock_and_is_never_carried_out(self) -> None:
        id = self.add()
        with self.locked():
            signal = self.adapter.start("signal", url=self.proxy.url, timeout="10m", job=id, name="go", value="1")()
            cancel = self.adapter.start("cancel", url=self.proxy.url, id=id)()
        self.assertEqual((signal["error"], signal["may_have_been_added"]), ("DatabaseLocked", False))
        self.assertEqual(cancel["error"], "DatabaseLocked")
        # The daemon writes in order, so it would have carried out both requests before this one.
        self.assertFalse(self.daemon.client.send_signal(id, "go").duplicate)
        self.assertEqual(self.daemon.client.get(id).status, "pending")

    def test_a_write_that_times_out_suggests_the_lock(self) -> None:
        has_timed_out = Event()
        self.addCleanup(has_timed_out.set)
        self.proxy.always("/v1/signals", faults.delay_request(has_timed_out.wait, faults.cut_before_request))
        signal = self.adapter.start("signal", url=self.proxy.url, timeout="2s", job=self.add(), name="go", value="1")()
        self.assertEqual(signal["error"], "ConnectionFailed")
        self.assertIn("SQLite's write lock", signal["message"])


class AsyncioLocks(PythonLocks):
    language = "asyncio"


class NodeLocks(PythonLocks):
    language = "node"


class GoLocks(PythonLocks):
    language = "go"

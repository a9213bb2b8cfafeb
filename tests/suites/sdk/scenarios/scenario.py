"""The setting of a scenario: an adapter, a proxy, and a daemon whose database is the ground truth."""

import json
import sqlite3
import unittest
from collections import Counter
from collections.abc import Callable
from contextlib import closing
from typing import Any

from tests.daemon import Daemon, wait_until

from .adapter import Adapter, Language
from .proxy import Proxy

FAIL_ONCE: list[Any] = ["first_attempt", [["throw", "error", "once"]]]
FAIL_FIRST_TRY: list[Any] = ["first_try", [["throw", "error", "once"]]]
GO: list[Any] = ["signal", "go", None]


def call(payload: object, type: str = "work", cancel_at: str | None = None, **options: object) -> dict[str, Any]:
    """Describes a call of `enqueue`."""
    return {"type": type, "payload": json.dumps(payload), "options": options, "cancel_at": cancel_at}


def value(described: object) -> list[str]:
    """The action that produces a native value."""
    return ["value", json.dumps(described)]


def step(name: str, *script: list[Any], tries: int | None = None) -> list[Any]:
    """Returns a step that emits a note each time it runs."""
    return ["step", name, [["note", name], *script], tries]


class Scenario(unittest.TestCase):
    language: Language = "python"
    lease = "10m"
    """Unless a scenario is about leases, none expires, however slow the machine is."""

    def setUp(self) -> None:
        self.adapter = self.new_adapter(self.language)
        self.daemon = Daemon(lease=self.lease)
        self.addCleanup(self.daemon.close)
        self.proxy = self.new_proxy()

    def new_adapter(self, language: Language) -> Adapter:
        adapter = Adapter(language)
        self.addCleanup(adapter.close)
        return adapter

    def new_proxy(self) -> Proxy:
        proxy = Proxy(self.daemon.port)
        self.addCleanup(proxy.close)
        return proxy

    def start_enqueue(
        self, calls: list[dict[str, Any]], url: str | None = None, timeout: str = "10m"
    ) -> Callable[[], Any]:
        """Makes the calls concurrently, and returns a function that waits for their outcomes."""
        return self.adapter.start("enqueue", url=url or self.proxy.url, timeout=timeout, calls=calls)

    def start_worker(self, adapter: Adapter | None = None, **options: object) -> Callable[[], Any]:
        """Returns a function that waits until the worker has stopped. Opening the gate `stop` stops it at once."""
        defaults = {"url": self.proxy.url, "types": ["work"], "concurrency": 8, "cancel_grace": "10m"}
        return (adapter or self.adapter).start("work", **defaults | options)

    def add(self, *script: list[Any], **options: Any) -> str:
        """Enqueues a job that runs the actions, bypassing the adapter and the proxy."""
        return self.daemon.client.enqueue("work", {"script": script}, **options).id

    def query(self, sql: str, *parameters: object) -> list[sqlite3.Row]:
        with closing(sqlite3.connect(self.daemon.directory / "jobq.db", timeout=600)) as db:
            db.row_factory = sqlite3.Row
            return db.execute(sql, parameters).fetchall()

    def assert_truthful(self, calls: list[dict[str, Any]], outcomes: list[dict[str, Any]]) -> None:
        """Compares what each call has reported with the database. Each call has a payload of its own."""
        for each, outcome in zip(calls, outcomes, strict=True):
            ids = [id for (id,) in self.query("SELECT id FROM jobs WHERE payload = json(?)", each["payload"])]
            if "id" in outcome:
                self.assertEqual(ids, [outcome["id"]], each)
            else:
                self.assertIsNotNone(outcome["may_have_been_added"], outcome)
                self.assertLessEqual(len(ids), 1 if outcome["may_have_been_added"] else 0, (each, outcome))

    def ended(self, id: str) -> sqlite3.Row:
        """Waits until a job has completed or is dead, and returns its row."""
        sql = "SELECT * FROM jobs WHERE id = ? AND completed_at IS NOT NULL"
        wait_until(f"job {id} has ended", lambda: bool(self.query(sql, id)))
        return self.query(sql, id)[0]

    def result(self, id: str) -> Any:
        """Waits until a job has ended, and returns its result. Fails unless it has completed."""
        job = self.ended(id)
        self.assertEqual(job["status"], "completed", job["error"])
        return json.loads(job["result"])

    def error(self, id: str) -> str:
        """Waits until a job has ended, and returns its error. Fails unless it is dead."""
        job = self.ended(id)
        self.assertEqual(job["status"], "dead")
        return str(job["error"])

    def runs(self, id: str) -> Counter[str]:
        """Waits until a job has ended, and returns how often it has made each note."""
        self.ended(id)
        self.adapter.sync()
        return Counter(event["note"] for event in self.adapter.events(job=id))

    def outcomes(self, id: str) -> list[str]:
        """Waits until a job has ended, and returns the outcome of each attempt."""
        rows = self.query("SELECT outcome FROM jobs__attempts WHERE seq = ? ORDER BY lease", self.ended(id)["seq"])
        return [outcome for (outcome,) in rows]

    def suspended(self, id: str, times: int = 1) -> None:
        """Waits until this many attempts of a job have ended in a sleep or a wait."""
        sql = "SELECT 1 FROM jobs__attempts JOIN jobs USING (seq) WHERE id = ? AND outcome = 'snoozed'"
        wait_until(f"job {id} is suspended", lambda: len(self.query(sql, id)) >= times)

    def follow_ups(self, id: str) -> int:
        """Counts the jobs that a job has added with the action `enqueue`."""
        return len(self.query("SELECT id FROM jobs WHERE json_extract(payload, '$.parent') = ?", id))

    def notes(self, name: str, id: str) -> list[dict[str, Any]]:
        """Returns one event for each time that a job has performed the action `note` with this name."""
        self.adapter.sync()
        return self.adapter.events(note=name, job=id)

"""What an enqueue reports, and what it has done. Both Python clients send their requests in the same way."""

import json
import threading
from typing import Any

from . import proxy as faults
from .proxy import FAULTS, IMPOSTORS, TRANSIENT, Exchange
from .scenario import Scenario, call

ENQUEUE = "/v1/jobs(/bulk)?"


class PythonEnqueue(Scenario):
    def test_a_passing_fault_neither_loses_nor_duplicates_a_job(self) -> None:
        for name, fault in FAULTS.items():
            for count in (1, 12):
                with self.subTest(name, calls=count):
                    proxy, calls = self.new_proxy(), [call([name, count, n]) for n in range(count)]
                    proxy.once("/v1/jobs", fault)
                    proxy.once("/v1/jobs/bulk", fault)
                    outcomes = self.start_enqueue(calls, proxy.url)()
                    self.assertLess(len(proxy.pending()), 2)
                    self.assert_truthful(calls, outcomes)
                    if name in TRANSIENT:
                        self.assertEqual([outcome for outcome in outcomes if "id" not in outcome], [])

    def test_the_key_of_a_lone_call_is_not_stored(self) -> None:
        # Once a job has run, the daemon knows the queue's retention.
        self.start_worker()
        self.result(self.add())
        stored = len(self.query("SELECT 1 FROM jobs__requests"))
        self.proxy.once("/v1/jobs", faults.cut_after_commit)
        calls = [call({"script": [["note", "lone"]]})]
        self.assert_truthful(calls, self.start_enqueue(calls)())
        self.assertEqual(len(self.query("SELECT 1 FROM jobs__requests")), stored)

    def test_a_lasting_fault_is_an_error_that_tells_the_truth(self) -> None:
        runs = []
        for name, fault in (FAULTS | {"early 413": faults.early(413)}).items():
            proxy, calls = self.new_proxy(), [call([name, n]) for n in range(6)] + [call([name], key=name)]
            proxy.always(ENQUEUE, fault)
            runs.append((name, calls, self.start_enqueue(calls, proxy.url, timeout="1s")))
        for name, calls, reply in runs:
            with self.subTest(name):
                self.assertEqual([outcome for outcome in reply() if "id" in outcome], [])
                self.assert_truthful(calls, reply())

    def test_only_the_daemon_can_confirm_a_change(self) -> None:
        id = self.add()
        for name, fault in IMPOSTORS.items():
            self.proxy.once(".*/cancel", fault)
            self.assertIn("error", self.adapter.start("cancel", url=self.proxy.url, id=id)(), name)

    def test_a_request_that_arrives_after_its_retry_adds_nothing(self) -> None:
        overtaken: list[Exchange] = []

        def keep(exchange: Exchange) -> None:
            exchange.body()
            overtaken.append(exchange)
            exchange.cut()

        self.proxy.once(ENQUEUE, keep)
        calls = [call("late")]
        outcomes = self.start_enqueue(calls)()
        self.assertIn(outcomes[0]["id"].encode(), overtaken[0].forward(follows_client=False))
        self.assert_truthful(calls, outcomes)

    def test_a_response_that_comes_too_late_leaves_the_outcome_unknown(self) -> None:
        given_up = threading.Event()
        self.addCleanup(given_up.set)
        self.proxy.always(ENQUEUE, faults.delay_response(given_up.wait))
        [outcome] = self.start_enqueue([call("slow")], timeout="1s")()
        self.assertEqual((outcome["error"], outcome["may_have_been_added"]), ("ConnectionFailed", True))

    def test_without_a_daemon_nothing_was_added(self) -> None:
        self.daemon.kill()
        outcomes = self.start_enqueue([call(n) for n in range(30)], self.daemon.url, timeout="300ms")()
        self.assertEqual(
            {(each["error"], each["may_have_been_added"]) for each in outcomes}, {("ConnectionFailed", False)}
        )

    def test_a_payload_that_is_too_large_is_an_ordinary_error(self) -> None:
        refusing = self.new_proxy()
        refusing.once(ENQUEUE, faults.early(413))
        for url in (self.daemon.url, refusing.url):
            [outcome] = self.start_enqueue([call({"$text": 6_000_000})], url)()
            self.assertEqual((outcome["error"], outcome["may_have_been_added"]), ("TooLarge", False))
            # The connection of the refused upload must not be left in a state that swallows the next request.
            self.assertIn("id", self.start_enqueue([call("small")], url)()[0])
        self.assertEqual([payload for (payload,) in self.query("SELECT payload FROM jobs")], ['"small"'] * 2)

    def test_a_large_upload_survives_passing_faults(self) -> None:
        for name, fault in TRANSIENT.items():
            self.proxy.once(ENQUEUE, fault)
            self.assertIn("id", self.start_enqueue([call([name, {"$text": 2_000_000}])])()[0], name)
        self.assertEqual(len(self.query("SELECT id FROM jobs WHERE length(payload) > 2000000")), len(TRANSIENT))

    def test_calls_outlast_a_crash_of_the_daemon(self) -> None:
        def crash(exchange: Exchange) -> None:
            exchange.forward()
            self.daemon.kill()
            self.daemon.start()
            exchange.cut()

        self.proxy.once(ENQUEUE, faults.relay, crash)
        calls = [call(n) for n in range(30)] + [call([n], key=str(n)) for n in range(10)]
        outcomes = self.start_enqueue(calls)()
        self.assertEqual(([outcome for outcome in outcomes if "id" not in outcome], self.proxy.pending()), ([], []))
        self.assert_truthful(calls, outcomes)

    def test_inside_a_transaction_only_its_connection_can_enqueue(self) -> None:
        def enqueue(payload: str, use_connection: bool, end: str) -> Any:
            database = str(self.daemon.directory / "jobq.db")
            arguments = {"database": database, "use_connection": use_connection, "end": end}
            return self.adapter.start(
                "transaction", url=self.proxy.url, timeout="10m", payload=json.dumps(payload), **arguments
            )()

        self.proxy.always(ENQUEUE, faults.shorten_lock_timeout)
        locked = enqueue("locked", False, "COMMIT")
        self.assertEqual((locked["error"], locked["may_have_been_added"]), ("DatabaseLocked", False))
        self.assertIn("connection", locked["message"])
        enqueue("rolled back", True, "ROLLBACK")
        committed = enqueue("committed", True, "COMMIT")["id"]
        # The daemon writes in order, so it would have added the refused job before this one.
        later = self.add()
        self.assertEqual([id for (id,) in self.query("SELECT id FROM jobs ORDER BY seq")], [committed, later])


class NodeEnqueue(PythonEnqueue):
    language = "node"


class GoEnqueue(PythonEnqueue):
    language = "go"

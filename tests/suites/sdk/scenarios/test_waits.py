"""Handlers that sleep, and that wait for signals and jobs."""

import json
import time
from typing import Any

from tests.daemon import wait_until

from . import proxy as faults
from .adapter import Language
from .proxy import FAULTS
from .scenario import FAIL_ONCE, GO, Scenario, step, value

DECISION: list[Any] = ["race", ["signal", "approve", None], ["signal", "reject", None], ["sleep", "deadline", "3d"]]
WAIT = "/v1/work/step/wait-for-first"


class PythonWaits(Scenario):
    def logs(self, id: str) -> str:
        return json.dumps(self.daemon.client.request("GET", f"/v1/jobs/{id}/logs"))

    def test_a_job_waits_for_a_signal_without_a_slot_or_an_attempt(self) -> None:
        self.start_worker(concurrency=1)
        id = self.add(["log", "before the wait"], GO, ["note", "got"], FAIL_ONCE, max_attempts=2)
        self.suspended(id)
        self.assertIn("before the wait", self.logs(id))
        self.assertEqual(self.outcomes(self.add()), ["completed"])
        self.daemon.client.send_signal(id, "go", {"n": 2**63})
        self.assertEqual(self.outcomes(id), ["snoozed", "failed", "completed"])
        self.assertEqual([json.loads(note["value"]) for note in self.notes("got", id)], [{"n": 2**63}] * 2)

    def test_a_timeout_can_be_caught_but_a_null_signal_is_not_one(self) -> None:
        early = self.add(value("unchanged"), ["signal", "go", "1h"])
        self.daemon.client.send_signal(early, "go")
        self.start_worker()
        self.assertEqual((self.result(early), self.outcomes(early)), (None, ["completed"]))
        timed_out: list[Any] = ["signal", "go", "10ms"]
        self.assertEqual(self.result(self.add(value("expired"), ["catch", [timed_out]])), "expired")
        uncaught = self.ended(self.add(timed_out))
        self.assertEqual((uncaught["status"], uncaught["attempts"]), ("dead", 1))
        self.assertIn("signal `go`", uncaught["error"])

    def test_a_job_gets_the_results_of_its_children_in_order(self) -> None:
        self.start_worker(concurrency=1)
        children = [[["sleep", "nap", "200ms"], value({"a": 1})], [["throw", "fatal", "broken"]], [value("text")]]
        id = self.add(["step", "spawn", [["spawn", *children]]], ["note", "ids"], ["join", "children"])
        jobs = self.result(id)
        self.assertEqual([job.pop("id") for job in jobs], json.loads(self.notes("ids", id)[0]["value"]))
        expected = [
            {"status": "completed", "result": {"a": 1}, "error": None},
            {"status": "dead", "result": None, "error": "broken"},
            {"status": "completed", "result": "text", "error": None},
        ]
        self.assertEqual((jobs, self.outcomes(id)), (expected, ["snoozed", "completed"]))

    def test_catching_a_suspension_neither_skips_the_wait_nor_keeps_the_slot(self) -> None:
        self.start_worker(concurrency=1)
        carry_on: list[Any] = [
            ["log", "too late"],
            ["catch_all", [["step", "pay", [["note", "paid"]]]]],
            ["note", "caught"],
        ]
        id = self.add(["catch_all", [["sleep", "nap", "1h"]]], *carry_on, ["wait", "end"])
        self.adapter.wait_for(note="caught")
        self.assertEqual(self.outcomes(self.add()), ["completed"])
        self.adapter.open("end")
        self.adapter.wait_for_log("has ended: suspended")
        self.assertEqual((self.daemon.client.get(id).status, self.notes("paid", id)), ("pending", []))
        reports = [path for path in self.proxy.paths if not path.endswith(("/claim", "/renew", "/history"))]
        self.assertEqual([path.removesuffix("/batch") for path in reports], [WAIT, "/v1/work/complete"])

    def test_either_signal_or_the_deadline_wins_a_race(self) -> None:
        self.start_worker()
        for name in ("approve", "reject"):
            id = self.add(DECISION)
            self.suspended(id)
            self.daemon.client.send_signal(id, name)
            self.assertEqual((self.result(id), self.outcomes(id)), (name, ["snoozed", "completed"]))
        self.assertEqual(self.result(self.add([*DECISION[:-1], ["sleep", "deadline", "50ms"]])), "deadline")

    def test_a_replay_picks_the_same_winner_after_a_loser_has_ended(self) -> None:
        self.start_worker()
        id = self.add(DECISION, ["note", "decided"], GO)
        self.suspended(id)
        self.daemon.client.send_signal(id, "reject")
        self.suspended(id, times=2)
        for name in ("approve", "go"):
            self.daemon.client.send_signal(id, name)
        self.result(id)
        decisions = [json.loads(note["value"]) for note in self.notes("decided", id)]
        self.assertGreater(len(decisions), 1)
        self.assertEqual(set(decisions), {"reject"})

    def test_the_earlier_of_two_signals_wins_if_both_arrive_before_the_race(self) -> None:
        id = self.add(DECISION)
        self.daemon.client.send_signal(id, "reject")
        # A signal's time has a resolution of one millisecond.
        sent = time.time()
        wait_until("the clock has advanced", lambda: time.time() > sent + 0.002)
        self.daemon.client.send_signal(id, "approve")
        self.start_worker()
        self.assertEqual(self.result(id), "reject")

    def test_a_race_keeps_its_one_winner_if_both_signals_arrive_before_it(self) -> None:
        ids = [self.add(DECISION, ["note", "decided"], FAIL_ONCE) for _ in range(10)]
        for id in ids:
            for name in ("approve", "reject"):
                self.daemon.client.send_signal(id, name)
        self.start_worker()
        for id in ids:
            self.assertEqual(self.result(id), "approve")
            self.assertEqual([note["value"] for note in self.notes("decided", id)], ['"approve"'] * 2)

    def test_a_dead_job_keeps_a_signal_for_its_retry(self) -> None:
        self.start_worker()
        id = self.add(["until", "fixed", [["throw", "fatal", "a bad release"]]], GO)
        self.assertEqual(self.ended(id)["status"], "dead")
        sent = self.adapter.start("signal", url=self.proxy.url, timeout="10m", job=id, name="go", value="7")()
        self.assertEqual((sent["id"], self.daemon.client.get(id).status), (id, "dead"))
        self.adapter.open("fixed")
        self.daemon.client.retry(id)
        self.assertEqual(self.result(id), 7)

    def test_a_step_does_not_run_after_a_refused_wait(self) -> None:
        self.start_worker()
        refused = ["catch", [value(["stranger"]), ["join", "children"]]]
        for following in (["step", "pay", [["note", "paid"]]], GO):
            id = self.add(refused, following, timeout="1h")
            self.assertIn("`children` was refused", self.ended(id)["error"])
            self.assertEqual(self.notes("paid", id), [])

    def test_a_refused_wait_makes_the_job_dead_even_if_it_is_caught(self) -> None:
        self.start_worker()
        stranger = self.daemon.client.enqueue("other").id
        scripts: dict[str, list[Any]] = {
            "isn't committed yet": [["spawn", []], ["join", "children"]],
            stranger: [value([stranger]), ["join", "children"]],
            "give each step and wait its own": [["step", "go", []], GO],
            "is inside step `outer`": [["step", "outer", [GO]]],
        }
        for error, script in scripts.items():
            with self.subTest(error):
                job = self.ended(self.add(["catch", script]))
                self.assertEqual((job["status"], job["attempts"]), ("dead", 1))
                self.assertIn(error, job["error"])

    def test_every_wait_survives_every_fault(self) -> None:
        self.daemon.declare(*(f"type-{n}" for n in range(len(FAULTS))))
        script = [["sleep", "nap", "50ms"], ["step", "spawn", [["spawn", [value(7)]]]], ["join", "child"]]
        runs = []
        for n, (name, fault) in enumerate(FAULTS.items()):
            proxy = self.new_proxy()
            proxy.once("/v1/work/step/finish", fault)
            # Each wait takes at least one request that gets through.
            proxy.once(WAIT, fault, faults.relay, fault, faults.relay, fault)
            if self.language != "python":
                proxy.once("/v1/work/step/history", fault)
            id = self.daemon.client.enqueue(f"type-{n}", {"script": [*script, ["note", "child"], GO]}).id
            self.start_worker(url=proxy.url, types=[f"type-{n}"])
            runs.append((name, proxy, id))
        self.start_worker(url=self.daemon.url)
        for name, proxy, id in runs:
            with self.subTest(name):
                [note, *_] = self.adapter.wait_for(note="child", job=id)
                self.daemon.client.send_signal(id, "go", name)
                self.assertEqual((self.result(id), self.ended(id)["attempts"]), (name, 1))
                self.assertEqual((json.loads(note["value"])[0]["result"], proxy.pending()), (7, []))
        self.assertEqual(len(self.query("SELECT id FROM jobs WHERE type = 'work'")), len(FAULTS))


class ThreadWaits(Scenario):
    def test_a_wait_in_another_thread_is_an_error_instead_of_a_stall(self) -> None:
        self.start_worker()
        self.assertIn("thread", self.error(self.add(["together", [], [GO]])))


class AsyncioWaits(PythonWaits):
    language: Language = "asyncio"

    def test_concurrent_waits_all_get_their_signal(self) -> None:
        self.start_worker()
        id = self.add(["together", [["signal", "a", None]], [["signal", "b", None]]])
        self.suspended(id)
        for name in "ba":
            self.daemon.client.send_signal(id, name, name)
        self.assertCountEqual(self.result(id), ["a", "b"])

    def test_a_wait_lets_a_running_step_finish(self) -> None:
        self.start_worker()
        id = self.add(["together", [step("slow", ["wait", "slow"], step("nested"))], [GO]])
        wait_until("the wait has begun", lambda: bool(self.query("SELECT 1 FROM jobs__steps WHERE name = 'go'")))
        self.adapter.open("slow")
        self.suspended(id)
        self.daemon.client.send_signal(id, "go")
        self.assertEqual((self.outcomes(id), self.runs(id)), (["snoozed", "completed"], {"slow": 1, "nested": 1}))

    def test_parallel_sleeps_begin_together(self) -> None:
        self.start_worker()
        id = self.add(["together", *([["sleep", name, "1h"]] for name in "abcd")])
        self.suspended(id)
        deadlines = [deadline for (deadline,) in self.query("SELECT deadline FROM jobs__steps")]
        self.assertEqual(deadlines, [deadlines[0]] * 4)

    def test_parallel_sleeps_end_in_one_resumption(self) -> None:
        self.start_worker()
        id = self.add(["together", *([["sleep", name, "300ms"]] for name in "abcd")])
        self.assertIn(self.outcomes(id), (["snoozed", "completed"], ["completed"]))

    def test_a_branch_goes_on_while_another_waits(self) -> None:
        self.start_worker()
        id = self.add(["together", [GO], [["sleep", "nap", "50ms"], ["step", "remind", [["note", "reminded"]]]]])
        self.adapter.wait_for(note="reminded")
        self.daemon.client.send_signal(id, "go")
        self.result(id)
        self.assertEqual(len(self.notes("reminded", id)), 1)

    def test_a_signal_arrives_while_a_step_is_running(self) -> None:
        self.start_worker()
        id = self.add(["together", [["step", "slow", [["note", "ran"], ["wait", "slow"]]]], [GO, ["note", "got"]]])
        self.adapter.wait_for(note="ran")
        self.daemon.client.send_signal(id, "go")
        self.adapter.wait_for(note="got")
        self.adapter.open("slow")
        self.assertEqual((self.outcomes(id), len(self.notes("ran", id))), (["completed"], 1))


class NodeWaits(AsyncioWaits):
    language = "node"

"""Handlers that sleep, and that wait for signals and jobs."""

import json
from typing import Any

from . import proxy as faults
from .proxy import FAULTS
from .scenario import FAIL_ONCE, Scenario, value

GO: list[Any] = ["signal", "go", None]


class PythonWaits(Scenario):
    def result(self, id: str) -> Any:
        job = self.ended(id)
        self.assertEqual(job["status"], "completed", job["error"])
        return json.loads(job["result"])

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
        reports = [path for path in self.proxy.paths if not path.endswith(("/claim", "/renew"))]
        self.assertEqual(
            [path.removesuffix("/batch") for path in reports], ["/v1/work/step/sleep", "/v1/work/complete"]
        )

    def test_a_wait_lets_a_running_step_finish(self) -> None:
        self.start_worker()
        slow = ["step", "slow", [["note", "ran"], ["wait", "slow"], ["step", "nested", []]]]
        id = self.add(["together", [slow], [["wait", "go"], ["note", "waits"], GO]])
        self.adapter.wait_for(note="ran")
        self.adapter.open("go")
        self.adapter.wait_for(note="waits")
        # This job takes longer than sending the wait would.
        self.ended(self.add(["step", "a", []], FAIL_ONCE))
        self.adapter.open("slow")
        self.suspended(id)
        self.daemon.client.send_signal(id, "go")
        self.assertEqual((self.outcomes(id), len(self.notes("ran", id))), (["snoozed", "completed"], 1))

    def test_a_step_does_not_begin_while_a_wait_is_being_sent(self) -> None:
        def start_step() -> None:
            self.adapter.open("step")
            self.adapter.wait_for(note="starts")
            self.ended(self.add(FAIL_ONCE))

        self.proxy.once("/v1/work/step/wait-for-signal", faults.delay_request(start_step))
        self.start_worker()
        id = self.add(["together", [GO], [["wait", "step"], ["note", "starts"], ["step", "pay", [["note", "paid"]]]]])
        self.suspended(id)
        self.assertNotIn("/v1/work/step/begin", self.proxy.paths)
        self.daemon.client.send_signal(id, "go")
        self.ended(id)
        self.assertEqual([note["interrupted"] for note in self.notes("paid", id)], [0])

    def test_concurrent_waits_all_get_their_signal(self) -> None:
        self.start_worker()
        id = self.add(["together", [["signal", "a", None]], [["signal", "b", None]]])
        self.suspended(id)
        for name in "ba":
            self.daemon.client.send_signal(id, name, name)
        self.assertCountEqual(self.result(id), ["a", "b"])

    def test_a_refused_wait_makes_the_job_dead_even_if_it_is_caught(self) -> None:
        self.start_worker()
        stranger = self.daemon.client.enqueue("other").id
        scripts: dict[str, list[Any]] = {
            "isn't committed yet": [["spawn", []], ["join", "children"]],
            stranger: [value([stranger]), ["join", "children"]],
            "duplicate step": [["step", "go", []], GO],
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
            for action in ("sleep", "finish", "wait-for-jobs", "wait-for-signal"):
                proxy.once(f"/v1/work/step/{action}", fault)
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


class AsyncioWaits(PythonWaits):
    language = "asyncio"


class NodeWaits(PythonWaits):
    language = "node"

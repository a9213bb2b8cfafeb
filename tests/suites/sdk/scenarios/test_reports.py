"""Claims and reports. Python sends them in the same way for both kinds of handler."""

import json
from typing import Any

from . import proxy as faults
from .proxy import FAULTS
from .scenario import FAIL_ONCE, Scenario, value

COMPLETE = "/v1/work/complete(/batch)?"


class PythonReports(Scenario):
    def test_every_report_survives_every_fault(self) -> None:
        runs = []
        for name, fault in FAULTS.items():
            proxy = self.new_proxy()
            for action in ("step/begin", "step/finish", "log", "fail", "complete"):
                proxy.once(f"/v1/work/{action}", fault)
            runs.append((name, proxy))
        self.daemon.declare(*(f"type-{n}" for n in range(len(runs))))
        step = ["step", "charge", [["note", "charged"], ["enqueue", "other"], value("receipt")]]
        script = [step, FAIL_ONCE, ["log", "a line"], ["enqueue", "other"]]
        ids = [self.daemon.client.enqueue(f"type-{n}", {"script": script}).id for n in range(len(runs))]
        for n, (_, proxy) in enumerate(runs):
            self.start_worker(url=proxy.url, types=[f"type-{n}"])
        for id, (name, proxy) in zip(ids, runs):
            with self.subTest(name):
                self.assertEqual(self.outcomes(id), ["failed", "completed"])
                self.assertEqual((self.ended(id)["result"], self.follow_ups(id)), ('"receipt"', 2))
                self.assertEqual([note["interrupted"] for note in self.notes("charged", id)], [0])
                self.assertIn("a line", json.dumps(self.daemon.client.request("GET", f"/v1/jobs/{id}/logs")))
                self.assertEqual(proxy.pending(), [])

    def test_batched_completions_survive_every_fault(self) -> None:
        self.start_worker()
        for name, fault in (FAULTS | {"early 413": faults.early(413)}).items():
            with self.subTest(name):
                ids = [self.add(["note", name], ["wait", name], value(n)) for n in range(4)]
                self.adapter.wait_for(4, note=name)
                self.daemon.client.cancel(ids.pop())
                self.proxy.once("/v1/work/complete/batch", fault)
                self.adapter.open(name)
                self.assertEqual([self.outcomes(id) for id in ids], [["completed"]] * 3)
                self.assertEqual([self.ended(id)["result"] for id in ids], ["0", "1", "2"])
                self.assertEqual(self.proxy.pending(), [])

    def test_a_worker_keeps_claiming_after_a_fault(self) -> None:
        names = [
            "cut mid-upload",
            "early 502",
            "empty 308",
            "200 with a page",
            "200 with other JSON",
            "403 with a page",
        ]
        self.start_worker()
        for name in names:
            self.proxy.once("/v1/work/claim", FAULTS[name])
            # The first job may go to a claim that is already waiting, but the second has to get past the fault.
            for _ in range(2):
                self.assertEqual(self.outcomes(self.add()), ["completed"], name)
        self.assertEqual(self.proxy.pending(), [])

    def test_what_cannot_be_stored_ends_the_job_and_frees_its_slot(self) -> None:
        huge = value({"$text": 30_000_000})
        self.start_worker(url=self.daemon.url, concurrency=1)
        scripts: dict[str, list[list[Any]]] = {
            "a huge result": [["note", "ran"], huge],
            "a result above max_result": [["note", "ran"], value({"$text": 2_000_000})],
            "a result that isn't JSON": [["note", "ran"], value({"$float": "NaN"})],
            "a follow-up of an unknown type": [["note", "ran"], ["enqueue", "undeclared"]],
            "a huge step": [["catch", [["step", "once", [["note", "ran"], huge]]]]],
            "a step that isn't JSON": [["catch", [["step", "once", [["note", "ran"], value({"$float": "NaN"})]]]]],
        }
        for name, script in scripts.items():
            with self.subTest(name):
                id = self.add(*script)
                status = "completed" if "result" in name else "dead"
                self.assertEqual((self.ended(id)["status"], len(self.notes("ran", id))), (status, 1))
        self.assertEqual(self.outcomes(self.add()), ["completed"])

    def test_a_result_that_a_proxy_refuses_is_withheld(self) -> None:
        self.start_worker(concurrency=1)
        # A worker gives up on a large body after five uploads have been cut off.
        for fault, times in ((faults.early(413), 1), (faults.cut_mid_upload, 5)):
            for _ in range(times):
                self.proxy.once(COMPLETE, fault)
            job = self.ended(self.add(value({"$text": 2_000_000})))
            self.assertEqual((job["status"], job["attempts"], job["result"]), ("completed", 1, None))
            self.assertIn("the result is withheld, because it is too large to send", job["error"])

    def test_follow_ups_wait_for_room_in_the_queue(self) -> None:
        full = faults.early(429, b'{"code": "too_many_requests", "detail": "the queue has no room"}')
        self.proxy.once("/v1/work/step/finish", full)
        self.proxy.once(COMPLETE, full)
        self.start_worker()
        id = self.add(["step", "start", [["enqueue", "other"]]], ["enqueue", "other"])
        self.assertEqual((self.outcomes(id), self.follow_ups(id)), (["completed"], 2))
        self.assertEqual(self.proxy.pending(), [])

    def test_a_refused_type_does_not_end_the_worker(self) -> None:
        self.start_worker(types=["undeclared", "work"])
        self.assertEqual([self.outcomes(self.add()) for _ in range(2)], [["completed"]] * 2)
        self.adapter.wait_for_log("can't claim undeclared" if self.language == "node" else "jobs of undeclared")

    def test_a_stopping_worker_hands_back_only_unfinished_jobs(self) -> None:
        stopped = self.start_worker()
        unfinished = self.add(["note", "begun"], ["wait_for_cancellation"])
        self.adapter.wait_for(note="begun")
        self.proxy.once(COMPLETE, faults.delay_request(lambda: self.adapter.open("stop"), faults.cut_before_request))
        self.proxy.once(COMPLETE, *[faults.early(502)] * 5)
        finished = self.add()
        stopped()
        jobs = [self.daemon.client.get(id) for id in (finished, unfinished)]
        self.assertEqual([(job.status, job.attempts) for job in jobs], [("completed", 1), ("pending", 0)])


class NodeReports(PythonReports):
    language = "node"

"""Errors, steps and timeouts of handlers."""

import json

from tests.daemon import WAIT_TIMEOUT

from . import proxy as faults
from .scenario import FAIL_ONCE, Scenario, value


class PythonHandlers(Scenario):
    def test_whatever_a_handler_throws_is_recorded(self) -> None:
        self.start_worker()
        for arguments, error in ((["falsy"], "."), (["error", "a\0b"], "a.?b"), (["fatal", ""], "^$")):
            with self.subTest(arguments):
                job = self.ended(self.add(["throw", *arguments], max_attempts=1))
                self.assertEqual(job["status"], "dead")
                self.assertRegex(job["error"], error)

    def test_a_step_returns_the_same_value_in_every_attempt(self) -> None:
        self.start_worker()
        native = [{"$instant": "2030-01-02T12:00:00.5Z"}, {"$decimal": "1.10"}, {"$integer": "9007199254740993"}, "é"]
        id = self.add(["step", "once", [["note", "ran"], value(native)]], ["note", "returned"], FAIL_ONCE)
        self.assertEqual(self.outcomes(id), ["failed", "completed"])
        returned = [json.loads(note["value"]) for note in self.notes("returned", id)]
        self.assertEqual(returned, [["2030-01-02T12:00:00.500Z", "1.10", 9007199254740993, "é"]] * 2)
        self.assertEqual(len(self.notes("ran", id)), 1)

    def test_a_handler_that_swallows_its_timeout_does_not_complete(self) -> None:
        self.start_worker(concurrency=1)
        id = self.add(["wait_for_cancellation"], ["enqueue", "other"], value("too late"), timeout="1s", max_attempts=1)
        self.assertEqual(self.outcomes(self.add()), ["completed"])
        self.assertEqual((self.ended(id)["status"], self.follow_ups(id)), ("dead", 0))

    def test_a_step_does_not_start_after_the_end_of_its_attempt(self) -> None:
        self.proxy.once("/v1/work/step/begin", faults.delay_response(lambda: self.adapter.wait_for(note="over")))
        self.start_worker(concurrency=1)
        late = [["catch", [["step", "late", [["note", "ran"]]]]]]
        id = self.add(["together", late, [["wait_for_cancellation"], ["note", "over"]]], timeout="1s", max_attempts=1)
        self.ended(self.add())
        self.assertEqual(self.notes("ran", id), [])

    def test_a_handler_that_hangs_ends_the_process(self) -> None:
        kinds = ["waiting", "blocking", "spinning"]
        self.daemon.declare(*kinds)
        runs = []
        for how in kinds:
            adapter = self.new_adapter(self.language)
            self.start_worker(adapter, types=[how], cancel_grace="0s")
            runs.append((how, adapter, self.daemon.client.enqueue(how, {"script": [["hang", how]]}, timeout="1s").id))
        for how, adapter, id in runs:
            with self.subTest(how):
                adapter.wait_for_log("has hung")
                self.assertTrue(any("has hung" in line and id in line for line in adapter.log))
                self.assertNotEqual(adapter.process.wait(WAIT_TIMEOUT), 0)
                self.assertNotEqual(self.daemon.client.get(id).status, "completed")


class AsyncioHandlers(PythonHandlers):
    language = "asyncio"


class NodeHandlers(PythonHandlers):
    language = "node"

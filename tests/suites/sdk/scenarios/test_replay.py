"""A replay retraces its history, or stops before it runs a new step. It gets what was stored, as the first run does."""

from typing import Any

from tests.daemon import wait_until

from .adapter import Language
from .proxy import Exchange
from .scenario import FAIL_ONCE, GO, Scenario, step, value

DECLINE: list[Any] = ["throw", "declined", "no funds"]
LEFT_HISTORY = "the replay has left its history"


class PythonReplay(Scenario):
    def deploy_while_waiting(self, *script: list[Any]) -> str:
        """Runs a job until it is suspended. Then opens the gate `deployed`, and sends the signal `go`."""
        self.start_worker()
        id = self.add(*script, max_attempts=2)
        self.suspended(id)
        self.adapter.open("deployed")
        self.daemon.client.send_signal(id, "go")
        return id

    def stuck(self, id: str) -> str:
        """Waits until a job is stuck, and returns its error."""
        sql = "SELECT attempt.error FROM jobs__attempts AS attempt JOIN jobs USING (seq) WHERE id = ? AND outcome = ?"
        wait_until(f"job {id} is stuck", lambda: bool(self.query(sql, id, "stuck")))
        return str(self.query(sql, id, "stuck")[0][0])

    def test_a_failure_is_the_same_in_the_first_run_and_in_a_replay(self) -> None:
        self.start_worker()
        id = self.add(["try", [step("card", DECLINE, tries=1)], [step("invoice")]], ["note", "caught"], FAIL_ONCE)
        self.assertEqual(self.result(id), ["card", "Declined", "no funds", 51, 402])
        first, replayed = self.notes("caught", id)
        self.assertEqual(first["value"], replayed["value"])
        self.assertEqual(self.runs(id), {"card": 1, "invoice": 1, "caught": 2})

    def test_a_value_that_is_too_large_does_not_take_the_catch_branch(self) -> None:
        self.start_worker()
        id = self.add(["catch", [step("card", value({"$text": 600_000}))]], step("invoice"))
        self.assertIn("`card`", self.error(id))
        self.assertEqual(self.runs(id), {"card": 1})

    def test_a_job_that_skips_its_approval_stops_until_the_old_code_is_back(self) -> None:
        approval: list[Any] = ["if_open", "rolled back", [GO], [["until", "deployed", [GO]]]]
        id = self.deploy_while_waiting(approval, ["catch_all", [step("pay")]])
        self.assertRegex(self.stuck(id), f"{LEFT_HISTORY}.*`go`")
        self.assertEqual(self.notes("pay", id), [])

        self.adapter.open("rolled back")
        self.result(id)
        self.assertEqual((set(self.outcomes(id)), self.runs(id)), ({"snoozed", "stuck", "completed"}, {"pay": 1}))

    def test_a_renamed_step_does_not_run_again(self) -> None:
        id = self.deploy_while_waiting(["if_open", "deployed", [step("charge-card")], [step("charge")]], GO)
        self.assertRegex(self.stuck(id), f"{LEFT_HISTORY}.*`charge`")
        self.daemon.client.cancel(id)
        self.assertEqual(self.runs(id), {"charge": 1})

    def test_a_job_does_not_complete_because_a_value_outside_steps_has_changed(self) -> None:
        id = self.deploy_while_waiting(["until", "deployed", [step("charge"), GO, step("ship")]])
        self.assertIn(LEFT_HISTORY, self.stuck(id))
        self.daemon.client.cancel(id)

    def test_a_patch_changes_only_the_jobs_that_have_not_passed_it(self) -> None:
        patched: list[Any] = ["patched", "v2", [step("new")], [step("old")]]
        script: list[Any] = [["if_open", "deployed", [patched], [step("old")]], GO]
        early = self.deploy_while_waiting(*script)
        late = self.add(*script)
        self.suspended(late)
        self.daemon.client.send_signal(late, "go")
        for id, branch in ((early, "old"), (late, "new")):
            self.assertEqual((self.outcomes(id), self.runs(id)), (["snoozed", "completed"], {branch: 1}))

    def test_a_replay_takes_one_request_and_gets_each_value_once(self) -> None:
        count = 40
        size = 10_000
        responses: list[bytes] = []

        def record(exchange: Exchange) -> None:
            response = exchange.forward()
            responses.append(response)
            exchange.respond(response)

        self.start_worker()
        id = self.add(*(["step", f"page-{n}", [value({"$text": size})]] for n in range(count)), GO)
        self.suspended(id)
        self.proxy.always("/v1/work/step/.*", record)
        self.daemon.client.send_signal(id, "go")
        self.result(id)
        # One is for the history, and one for the wait.
        self.assertLessEqual(len(responses), 2)
        self.assertLess(sum(map(len, responses)), count * size * 1.1)


class AsyncioReplay(PythonReplay):
    language: Language = "asyncio"

    def test_concurrent_steps_end_in_the_same_order_in_a_replay(self) -> None:
        self.start_worker()
        branches = [[step(name, ["wait", name]), ["note", "ended " + name]] for name in "abc"]
        id = self.add(["together", *branches], GO)
        for name in "cab":
            self.adapter.open(name)
            self.adapter.wait_for(note="ended " + name)
        self.suspended(id)
        self.daemon.client.send_signal(id, "go")
        self.result(id)
        self.adapter.sync()
        notes = [event["note"] for event in self.adapter.events(job=id)]
        self.assertEqual([note[-1] for note in notes if note.startswith("ended")], list("cabcab"))

    def test_a_pool_with_an_idle_timer_delays_nothing(self) -> None:
        self.start_worker(concurrency=1)
        without_steps = self.add(["query"])
        workflow = self.add(step("read", ["query"]), GO, step("write", ["query"]))
        self.suspended(workflow)
        self.daemon.client.send_signal(workflow, "go")
        self.assertEqual(self.outcomes(without_steps), ["completed"])
        self.assertEqual(self.outcomes(workflow), ["snoozed", "completed"])

    def test_a_query_outside_steps_after_a_race_is_an_error_instead_of_a_stall(self) -> None:
        id = self.add(["race", GO, ["sleep", "deadline", "3d"]], ["query"], step("record"))
        self.daemon.client.send_signal(id, "go")
        self.start_worker()
        self.assertIn("move that code into a step", self.error(id))
        self.assertEqual(self.runs(id), {})


class NodeReplay(AsyncioReplay):
    language = "node"

    def test_io_that_resumes_a_suspended_handler_makes_the_job_dead(self) -> None:
        # The asyncio worker sees such I/O, and refuses to suspend the job.
        self.start_worker()
        id = self.add(["together", [GO], [["wait", "response"], step("pay")]])
        self.suspended(id)
        self.adapter.open("response")
        self.assertIn("move that code into a step", self.error(id))
        self.assertEqual(self.runs(id), {})

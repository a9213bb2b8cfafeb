"""What a later attempt gets from the steps of an earlier one: their failures, and their values."""

from collections import Counter
from typing import Any

from .adapter import Language
from .proxy import FAULTS, Exchange
from .scenario import FAIL_ONCE, Scenario, value

DECLINE: list[Any] = ["throw", "declined", "no funds"]
GO: list[Any] = ["signal", "go", None]


def step(name: str, *script: list[Any]) -> list[Any]:
    """A step that notes each of its runs."""
    return ["step", name, [["note", name], *script]]


CARD = step("card", DECLINE)
CARD_FAILS_ONCE = step("card", ["first_attempt", [DECLINE]])


class PythonReplay(Scenario):
    def runs(self, id: str) -> Counter[str]:
        """Waits until a job has completed, and returns how often each of its steps has run."""
        self.result(id)
        self.adapter.sync()
        return Counter(event["note"] for event in self.adapter.events(job=id))

    def resume(self, id: str) -> None:
        self.suspended(id)
        self.daemon.client.send_signal(id, "go")

    def test_a_caught_failure_is_replayed_with_its_type_and_message(self) -> None:
        self.start_worker()
        id = self.add(["try", [CARD], [step("invoice"), GO]])
        self.resume(id)
        self.assertEqual((self.result(id), self.runs(id)), (["no funds", 51], {"card": 1, "invoice": 1}))

    def test_a_caught_failure_stays_if_the_attempt_fails_for_another_reason(self) -> None:
        self.start_worker()
        id = self.add(["try", [CARD], [step("invoice")]], FAIL_ONCE)
        self.assertEqual((self.outcomes(id), self.runs(id)), (["failed", "completed"], {"card": 1, "invoice": 1}))

    def test_only_the_fallback_is_retried_if_it_fails_too(self) -> None:
        self.start_worker()
        id = self.add(["try", [CARD], [step("invoice", FAIL_ONCE)]])
        self.assertEqual((self.outcomes(id), self.runs(id)), (["failed", "completed"], {"card": 1, "invoice": 2}))

    def test_a_step_is_retried_if_nothing_was_recorded_after_its_failure(self) -> None:
        self.start_worker()
        self.assertEqual(self.runs(self.add(["try", [CARD], []], FAIL_ONCE)), {"card": 2})

    def test_a_step_is_retried_if_its_failure_is_rethrown_after_a_sleep(self) -> None:
        self.start_worker()
        id = self.add(["on_error", [CARD_FAILS_ONCE], [step("alert"), ["sleep", "pause", "300ms"]]])
        self.assertEqual((self.runs(id), self.ended(id)["attempts"]), ({"card": 2, "alert": 1}, 2))

    def test_a_step_is_retried_after_a_finally_block(self) -> None:
        self.start_worker()
        id = self.add(["finally", [CARD_FAILS_ONCE], [step("unlock")]])
        self.assertEqual((self.outcomes(id), self.runs(id)), (["failed", "completed"], {"card": 2, "unlock": 1}))

    def test_a_step_is_retried_if_it_fails_a_group_whose_other_branch_went_on(self) -> None:
        self.start_worker()
        failing = step("card", ["wait", "card"], ["first_attempt", [DECLINE]])
        id = self.add(["together", [failing], [step("reserve"), step("pack", ["wait", "pack"])]])
        self.adapter.wait_for(note="pack")
        self.adapter.open("card")
        self.adapter.open("pack")
        self.assertEqual(self.runs(id), {"card": 2, "reserve": 1, "pack": 1})

    def test_a_failure_inside_a_step_is_retried_with_that_step(self) -> None:
        self.start_worker()
        id = self.add(step("order", ["finally", [CARD_FAILS_ONCE], [step("unlock")]]))
        self.assertEqual(self.runs(id), {"order": 2, "card": 2, "unlock": 1})

    def test_only_a_retry_from_the_step_clears_its_failure(self) -> None:
        self.start_worker()
        card = step("card", ["until", "paid in", [DECLINE]])
        id = self.add(["try", [card], [step("invoice"), ["throw", "fatal", "unpaid"]]])
        self.ended(id)
        self.adapter.open("paid in")
        self.daemon.client.retry(id)
        self.assertEqual((self.ended(id)["error"], len(self.notes("card", id))), ("unpaid", 1))
        self.daemon.client.request("POST", f"/v1/jobs/{id}/retry", {"from_step": "card"})
        self.assertEqual(self.runs(id), {"card": 2, "invoice": 1})

    def test_a_failure_and_its_retry_survive_every_fault(self) -> None:
        self.daemon.declare(*(f"type-{n}" for n in range(len(FAULTS))))
        script = [["finally", [CARD_FAILS_ONCE], [step("unlock")]]]
        runs = []
        for n, (name, fault) in enumerate(FAULTS.items()):
            proxy = self.new_proxy()
            for action in ("fail", "retry"):
                proxy.once(f"/v1/work/step/{action}", fault)
            runs.append((name, proxy, self.daemon.client.enqueue(f"type-{n}", {"script": script}).id))
            self.start_worker(url=proxy.url, types=[f"type-{n}"])
        for name, proxy, id in runs:
            with self.subTest(name):
                self.assertEqual((self.runs(id), proxy.pending()), ({"card": 2, "unlock": 1}, []))

    def test_a_replay_takes_one_request_per_step_and_gets_each_value_once(self) -> None:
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
        self.resume(id)
        self.result(id)
        # The other two are for the history and the wait.
        self.assertLessEqual(len(responses), count + 2)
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
        self.resume(id)
        self.runs(id)
        notes = [event["note"] for event in self.adapter.events(job=id)]
        self.assertEqual([note[-1] for note in notes if note.startswith("ended")], list("cabcab"))


class NodeReplay(AsyncioReplay):
    language = "node"

"""A step is retried by itself, and the handler sees its failure only once that is final."""

from typing import Any

from .adapter import Language
from .proxy import FAULTS
from .scenario import FAIL_FIRST_TRY, GO, Scenario, step

DECLINE: list[Any] = ["throw", "declined", "no funds"]
UNTIL_FIXED: list[Any] = ["until", "fixed", [DECLINE]]


def saga(*shipping: list[Any]) -> list[Any]:
    return [step("charge"), ["on_error", [step("ship", *shipping, tries=2)], [step("refund")]]]


class PythonRetries(Scenario):
    def fix_and_retry(self, id: str) -> None:
        self.adapter.open("fixed")
        self.daemon.client.retry(id)

    def test_a_saga_does_not_refund_an_order_that_ships_in_its_second_try(self) -> None:
        self.start_worker()
        id = self.add(*saga(FAIL_FIRST_TRY), max_attempts=1)
        self.result(id)
        self.assertEqual(self.runs(id), {"charge": 1, "ship": 2})

    def test_a_plain_retry_does_not_ship_a_refunded_order(self) -> None:
        self.start_worker()
        id = self.add(*saga(UNTIL_FIXED))
        self.assertIn("step `ship` failed: Declined: no funds", self.error(id))
        self.fix_and_retry(id)
        self.assertIn("step `ship` failed", self.error(id))
        self.assertEqual(self.runs(id), {"charge": 1, "ship": 2, "refund": 1})

        self.daemon.client.request("POST", f"/v1/jobs/{id}/retry", {"from_step": "ship"})
        self.result(id)
        self.assertEqual(self.runs(id), {"charge": 1, "ship": 3, "refund": 1})

    def test_a_job_that_died_of_a_step_completes_after_a_fix_and_a_plain_retry(self) -> None:
        self.start_worker()
        id = self.add(step("charge"), step("order", step("pack"), step("ship", UNTIL_FIXED)), max_attempts=3)
        self.assertIn("no funds", self.error(id))
        self.assertEqual((self.runs(id)["ship"], self.ended(id)["attempts"]), (3, 1))
        self.fix_and_retry(id)
        self.result(id)
        self.assertEqual([self.runs(id)[name] for name in ("charge", "pack", "ship")], [1, 1, 4])

    def test_a_fatal_error_is_final_at_once(self) -> None:
        self.start_worker()
        id = self.add(["try", [step("card", ["throw", "fatal", "stolen"])], [step("invoice")]])
        self.result(id)
        self.assertEqual(self.runs(id), {"card": 1, "invoice": 1})

    def test_an_error_that_wraps_a_failure_is_ordinary(self) -> None:
        self.start_worker()
        id = self.add(["wrap", [step("card", DECLINE, tries=1)]], max_attempts=2)
        self.assertEqual((self.outcomes(id), self.runs(id)), (["failed", "failed"], {"card": 1}))

    def test_a_failed_try_counts_once_despite_every_fault(self) -> None:
        self.daemon.declare(*(f"type-{n}" for n in range(len(FAULTS))))
        runs = []
        for n, (name, fault) in enumerate(FAULTS.items()):
            proxy = self.new_proxy()
            proxy.once("/v1/work/step/fail", fault)
            runs.append((name, proxy, self.daemon.client.enqueue(f"type-{n}", {"script": saga(FAIL_FIRST_TRY)}).id))
            self.start_worker(url=proxy.url, types=[f"type-{n}"])
        for name, proxy, id in runs:
            with self.subTest(name):
                self.assertEqual((self.runs(id), proxy.pending()), ({"charge": 1, "ship": 2}, []))


class AsyncioRetries(PythonRetries):
    language: Language = "asyncio"

    def test_steps_behind_a_limiter_are_not_repeated_because_others_fail(self) -> None:
        self.start_worker(url=self.daemon.url)
        flaky = range(7, 100, 20)
        items = [[step(f"item-{n}", FAIL_FIRST_TRY) if n in flaky else step(f"item-{n}")] for n in range(100)]
        id = self.add(["limited", 5, *items], ["sleep", "replay", "100ms"])
        self.result(id)
        self.assertEqual(self.runs(id), {f"item-{n}": 2 if n in flaky else 1 for n in range(100)})
        self.assertEqual(self.ended(id)["attempts"], 1)

    def test_other_branches_continue_during_a_backoff(self) -> None:
        self.start_worker()
        id = self.add(["race", step("card", ["throw", "retry", 3600]), GO])
        self.suspended(id)
        self.daemon.client.send_signal(id, "go")
        self.assertEqual((self.result(id), self.runs(id)), ("go", {"card": 1}))

    def test_a_running_step_is_finished_although_the_handler_has_failed(self) -> None:
        self.start_worker()
        card = step("card", ["wait", "card"], UNTIL_FIXED, tries=1)
        pack = step("pack", ["wait", "pack"], step("label"))
        id = self.add(["on_error", [["together", [card], [pack]]], [["note", "failed"]]])
        self.adapter.wait_for(note="pack")
        self.adapter.open("card")
        self.adapter.wait_for(note="failed")
        self.adapter.open("pack")
        self.assertIn("step `card` failed", self.error(id))
        self.fix_and_retry(id)
        self.result(id)
        self.assertEqual(self.runs(id), {"card": 2, "pack": 1, "label": 1, "failed": 1})

    def test_each_concurrent_step_knows_its_earlier_tries(self) -> None:
        self.start_worker()
        again = step("again", FAIL_FIRST_TRY, ["note", "second try"], ["wait", "again"], ["note", "goes on"])
        id = self.add(["together", [again], [step("hold", ["wait", "fresh"]), step("fresh")]])
        for note, gate in (("second try", "fresh"), ("fresh", "again")):
            self.adapter.wait_for(note=note)
            self.adapter.open(gate)
        self.ended(id)
        self.assertEqual([self.notes(name, id)[0]["interrupted"] for name in ("goes on", "fresh")], [1, 0])


class NodeRetries(AsyncioRetries):
    language = "node"

"""Concurrent enqueues that share a request."""

from typing import Any

from . import proxy as faults
from .adapter import Language
from .scenario import Scenario, call

BULK = "/v1/jobs/bulk"


class PythonBatches(Scenario):
    def force_batches(self, calls: list[dict[str, Any]]) -> None:
        """Delays the first calls, so that the others have to share a request."""
        self.proxy.always("/v1/jobs", faults.delay_request(lambda: self.adapter.wait_for(called=len(calls))))

    def test_concurrent_calls_share_requests_unless_they_have_a_key(self) -> None:
        calls = [call(n, key=str(n)) for n in range(5)] + [call(n) for n in range(5, 50)]
        self.force_batches(calls)
        self.assert_truthful(calls, self.start_enqueue(calls)())
        self.assertGreaterEqual(self.proxy.paths.count("/v1/jobs"), 5)
        self.assertIn(BULK, self.proxy.paths)

    def test_a_bad_job_fails_only_its_own_call(self) -> None:
        kinds: list[tuple[dict[str, Any], str | None]] = [
            ({}, None),
            ({"max_attempts": 0}, "BadRequest"),
            ({}, None),
            ({"type": "undeclared"}, "NotFound"),
        ]
        for copies, fault in ((8, faults.relay), (9, faults.cut_after_commit)):
            with self.subTest(fault.__name__):
                cases = kinds * copies
                calls = [call([copies, n], **options) for n, (options, _) in enumerate(cases)]
                self.force_batches(calls)
                self.proxy.once(BULK, fault)
                outcomes = self.start_enqueue(calls)()
                self.assertEqual(self.proxy.pending(), [])
                self.assertEqual([outcome.get("error") for outcome in outcomes], [error for _, error in cases])
                self.assertNotIn(True, [outcome.get("may_have_been_added") for outcome in outcomes])
                self.assert_truthful(calls, outcomes)

    def test_a_refusal_after_a_lost_response_does_not_split_the_batch(self) -> None:
        calls = [call(n) for n in range(30)]
        self.force_batches(calls)
        self.proxy.once(BULK, faults.cut_after_commit)
        self.proxy.always(BULK, faults.early(413))
        outcomes = self.start_enqueue(calls)()
        self.assertIn(True, [outcome.get("may_have_been_added") for outcome in outcomes])
        self.assert_truthful(calls, outcomes)


class AsyncioBatches(PythonBatches):
    language: Language = "asyncio"

    def test_cancelling_a_call_does_not_affect_the_rest_of_its_batch(self) -> None:
        calls = [call(n, cancel_at="sent" if n % 2 else None) for n in range(30)]

        def cancel() -> None:
            self.adapter.open("sent")
            self.adapter.wait_for(15, cancelled=True)

        self.proxy.once(BULK, faults.delay_request(cancel, then=faults.cut_after_commit))
        self.force_batches(calls)
        outcomes = self.start_enqueue(calls)()
        self.assertEqual(self.proxy.pending(), [])
        self.assertEqual([outcome for outcome in outcomes[::2] if "id" not in outcome], [])
        self.assert_truthful(calls[::2], outcomes[::2])
        self.assertEqual(self.query("SELECT payload FROM jobs GROUP BY payload HAVING count(*) > 1"), [])


class NodeBatches(AsyncioBatches):
    language = "node"

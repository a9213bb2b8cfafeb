import os
import unittest

from jobs.checkout import Payload, handle
from jobq import Snooze, StepFailed
from jobq.testing import Crash, FakeContext, FakeSteps, response

ORDER = {"id": 17, "total": 950, "email": "ana@example.com"}
LARGE_ORDER = ORDER | {"total": 50_001}


class CheckoutTest(unittest.TestCase):
    def setUp(self):
        os.environ.update(SHOP_URL="https://shop.example", PAY_KEY="key", REMIND_SECONDS="0", APPROVAL_SECONDS="3600")

    def test_charges_and_writes_to_the_customer(self):
        ctx = FakeContext(http=[response(json=ORDER), response(json={"id": "ch_1"})])
        self.assertEqual(handle(Payload(17), ctx), {"charged": "ch_1"})
        self.assertEqual(ctx.requests[1].json(), {"order": 17, "amount": 950})
        self.assertEqual(ctx.follow_ups[0].payload["to"], "ana@example.com")

    def test_waits_before_it_writes(self):
        os.environ["REMIND_SECONDS"] = "86400"
        ctx = FakeContext(http=[response(json=ORDER), response(json={"id": "ch_1"})])
        with self.assertRaises(Snooze):
            ctx.run(handle, Payload(17))
        self.assertEqual(ctx.follow_ups, [])

    def test_a_crash_after_the_charge_charges_again_with_the_same_key(self):
        steps = FakeSteps(crash_in="charge")
        first = FakeContext(steps=steps, http=[response(json=ORDER), response(json={"id": "ch_1"})])
        with self.assertRaises(Crash):
            handle(Payload(17), first)
        second = FakeContext(steps=steps, http=[response(json={"id": "ch_1"})])
        self.assertEqual(handle(Payload(17), second), {"charged": "ch_1"})
        key = "Idempotency-Key"
        self.assertEqual(first.requests[1].header(key), second.requests[0].header(key))

    def test_a_large_order_is_charged_only_after_its_approval(self):
        steps = FakeSteps()
        with self.assertRaises(Snooze):
            FakeContext(steps=steps, http=[response(json=LARGE_ORDER)]).run(handle, Payload(17))
        steps.send_signal("approval", {"approved": True, "by": "finance"})
        ctx = FakeContext(steps=steps, http=[response(json={"id": "ch_1"})])
        self.assertEqual(ctx.run(handle, Payload(17)), {"charged": "ch_1"})

    def test_a_large_order_that_is_rejected_or_expires_is_not_charged(self):
        rejected, empty, expired = FakeSteps(), FakeSteps(), FakeSteps()
        rejected.send_signal("approval", {"approved": False, "by": "finance"})
        empty.send_signal("approval")
        expired.time_out("approval")
        for steps, declined in ((rejected, "rejected"), (empty, "rejected"), (expired, "expired")):
            ctx = FakeContext(steps=steps, http=[response(json=LARGE_ORDER)])
            self.assertEqual(ctx.run(handle, Payload(17)), {"declined": declined})
            self.assertEqual(ctx.follow_ups, [])

    def test_an_unknown_order_makes_the_job_dead(self):
        with self.assertRaises(StepFailed) as raised:
            handle(Payload(17), FakeContext(http=[response(404)]))
        self.assertEqual((raised.exception.step, raised.exception.status), ("fetch", 404))


if __name__ == "__main__":
    unittest.main()

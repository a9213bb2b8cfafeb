import contextlib
import datetime
import unittest

from jobq import FinishedJob, SignalTimeout, waits
from jobq.fake.context import NOON
from jobq.handler.answers import Fatal, Retry, Snooze, answer_to
from jobq.testing import FakeContext, FakeSteps

DAY = datetime.timedelta(days=1)


def approval(_, ctx):
    return ctx.wait_for_signal("approved", timeout="3d")


def resize(_, ctx):
    ids = ctx.step("resize", lambda: [ctx.enqueue("thumbnail", i) for i in range(3)])
    return [repr(job) for job in ctx.wait_for_jobs("resized", ids)]


class WaitTest(unittest.TestCase):
    def setUp(self):
        self.store = FakeSteps()

    def attempt(self, handle, now=NOON):
        self.ctx = FakeContext(steps=self.store, now=now)
        return self.ctx.run(handle, None)

    def snoozed_seconds(self, handle, now=NOON):
        with self.assertRaises(Snooze) as caught:
            self.attempt(handle, now)
        return caught.exception.seconds

    def test_a_job_snoozes_until_its_signal_arrives_and_the_first_value_wins(self):
        self.assertEqual(self.snoozed_seconds(approval), 3 * 86_400)
        self.store.send_signal("approved", {"by": "finance"})
        self.store.send_signal("approved", "a repeat")
        self.assertEqual([self.attempt(approval), self.attempt(approval)], [{"by": "finance"}] * 2)

    def test_a_signal_without_a_value_is_not_a_timeout(self):
        self.store.send_signal("approved")
        self.assertIsNone(self.attempt(approval))

    def test_a_timeout_counts_from_the_first_call_is_fatal_and_outlasts_a_late_signal(self):
        self.snoozed_seconds(approval)
        self.assertEqual(self.snoozed_seconds(approval, NOON + 2 * DAY), 86_400)
        for _ in range(2):
            with self.assertRaises(SignalTimeout) as caught:
                self.attempt(approval, NOON + 3 * DAY)
            self.store.send_signal("approved")
        self.assertEqual(caught.exception.signal, "approved")
        self.assertIsInstance(answer_to(caught.exception), Fatal)

    def test_only_a_wait_with_a_timeout_can_be_timed_out(self):
        self.store.time_out("approved")
        self.assertRaises(SignalTimeout, self.attempt, approval)
        self.setUp()
        self.store.time_out("paid")
        self.snoozed_seconds(lambda _, ctx: ctx.wait_for_signal("paid"))

    def test_a_wait_cannot_be_swallowed_and_works_in_an_async_handler(self):
        async def handle(_, ctx):
            with contextlib.suppress(BaseException):
                return await approval(None, ctx)

        self.snoozed_seconds(handle)
        self.store.send_signal("approved", 1)
        self.assertEqual(self.attempt(handle), 1)

    def test_a_job_waits_for_all_children_and_gets_dead_and_cancelled_ones_as_values(self):
        self.snoozed_seconds(resize)
        a, b, c = (job.id for job in self.ctx.follow_ups)
        self.store.finish_job(c, status="cancelled")
        self.store.finish_job(a, {"width": 64})
        self.snoozed_seconds(resize)
        self.store.finish_job(b, status="dead", error="corrupt")
        jobs = [
            FinishedJob(a, "completed", {"width": 64}, None),
            FinishedJob(b, "dead", None, "corrupt"),
            FinishedJob(c, "cancelled", None, None),
        ]
        expected = [repr(job) for job in jobs]
        self.assertEqual(self.attempt(resize), expected)
        self.store.finish_job(b, "retried")
        self.assertEqual(self.attempt(resize), expected)

    def test_a_job_can_read_a_parent_repeat_ids_or_wait_for_nothing(self):
        self.store.add_parent("p", 7)
        ctx = FakeContext(steps=self.store)
        self.assertEqual([job.result for job in ctx.wait_for_jobs("twice", iter("pp"))], [7, 7])
        self.assertEqual(ctx.wait_for_jobs("none", []), [])

    def test_job_ids_are_unique_across_attempts(self):
        self.assertNotEqual(*(FakeContext(steps=self.store).enqueue("a") for _ in range(2)))

    def test_a_refused_wait_says_why_and_stores_nothing(self):
        for handle, why in (
            (lambda _, ctx: ctx.wait_for_jobs("w", ["stranger"]), "job stranger is neither a child"),
            (lambda _, ctx: ctx.wait_for_jobs("w", [ctx.enqueue("a")]), "isn't committed yet"),
            (lambda _, ctx: ctx.step("open", lambda: ctx.sleep("w", 1)), "`w` is inside step `open`"),
            (lambda _, ctx: ctx.wait_for_jobs("w", ["a"] * 10_001), "at most 10000 jobs"),
            (lambda _, ctx: ctx.wait_for_jobs("w", "id"), "needs a list of job ids"),
            (lambda _, ctx: ctx.wait_for_jobs("w", [7]), "needs a list of job ids"),
            (lambda _, ctx: ctx.wait_for_signal(""), "a name must be 1 to 128 bytes"),
            (lambda _, ctx: ctx.wait_for_first(waits.signal("a"), waits.signal("a")), "already used that name"),
        ):
            self.setUp()
            self.assertRaisesRegex(Fatal, why, self.attempt, handle)
            self.assertEqual(self.store.values, {})

    def test_a_replay_must_wait_for_the_same_thing(self):
        self.store.add_parent("p")
        self.attempt(lambda _, ctx: ctx.wait_for_jobs("w", ["p"]))
        self.assertRaisesRegex(Retry, "left its history", self.attempt, lambda _, ctx: ctx.wait_for_jobs("w", []))
        self.assertRaisesRegex(Retry, "left its history", self.attempt, lambda _, ctx: ctx.wait_for_signal("w"))

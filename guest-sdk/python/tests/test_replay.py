import asyncio
import datetime
import enum
import socket
import threading
import unittest
import warnings

from jobq import waits
from jobq.answers import Fatal, Snooze
from jobq.testing import NOON, FakeContext, FakeSteps

DAY = datetime.timedelta(days=1)


class Reason(enum.Enum):
    NO_FUNDS = 1


class Declined(Exception):
    def __init__(self, code: int):
        super().__init__(f"declined with {code}")
        self.code = code
        self.reason = Reason.NO_FUNDS
        self.response = object()


class ReplayTest(unittest.TestCase):
    def setUp(self):
        self.store = FakeSteps()
        self.ran = []

    def attempt(self, handle, now=NOON):
        return FakeContext(steps=self.store, now=now).run(handle, None)

    def work(self, name, failures=0):
        def run():
            self.ran.append(name)
            if self.ran.count(name) <= failures:
                raise Declined(402)
            return name

        return run

    def test_a_caught_failure_is_replayed_with_its_class_message_and_fields(self):
        def handle(_, ctx):
            try:
                paid = ctx.step("card", self.work("card", failures=1))
            except Declined as error:
                paid = [ctx.step("invoice", self.work("invoice")), str(error), error.code, error.reason.name]
            ctx.sleep("cool-off", "1d")
            return paid

        self.assertRaises(Snooze, self.attempt, handle)
        self.assertEqual(self.attempt(handle, NOON + DAY), ["invoice", "declined with 402", 402, "NO_FUNDS"])
        self.assertEqual(self.ran, ["card", "invoice"])

    def test_a_catch_that_is_followed_by_a_failing_step_retries_only_that_step(self):
        def handle(_, ctx):
            try:
                return ctx.step("card", self.work("card", failures=1))
            except Declined:
                return ctx.step("invoice", self.work("invoice", failures=1))

        self.assertRaises(Declined, self.attempt, handle)
        self.assertEqual(self.attempt(handle), "invoice")
        self.assertEqual(self.ran, ["card", "invoice", "invoice"])

    def test_a_failure_that_is_raised_again_after_a_sleep_is_retried(self):
        def handle(_, ctx):
            try:
                return ctx.step("card", self.work("card", failures=1))
            except Declined:
                ctx.sleep("back-off", "1d")
                raise

        self.assertRaises(Snooze, self.attempt, handle)
        self.assertRaises(Declined, self.attempt, handle, NOON + DAY)
        self.assertEqual(self.attempt(handle, NOON + DAY), "card")

    def test_a_race_keeps_its_winner_when_the_losers_end_later(self):
        async def handle(_, ctx):
            tasks = {asyncio.create_task(ctx.wait_for_signal(name)): name for name in ("approve", "reject")}
            [winner], _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            await ctx.sleep("cool-off", "1d")
            return tasks[winner]

        self.assertRaises(Snooze, self.attempt, handle)
        self.store.send_signal("reject")
        self.assertRaises(Snooze, self.attempt, handle)
        self.store.send_signal("approve")
        self.assertEqual(self.attempt(handle, NOON + DAY), "reject")

    def test_a_timeout_of_asyncio_counts_from_the_first_attempt(self):
        async def handle(_, ctx):
            try:
                return await asyncio.wait_for(ctx.wait_for_signal("approve"), 3 * 86_400)
            except TimeoutError:
                return "expired"

        self.assertRaises(Snooze, self.attempt, handle)
        self.assertRaises(Snooze, self.attempt, handle, NOON + 2 * DAY)
        self.assertEqual(self.attempt(handle, NOON + 3 * DAY), "expired")

    def test_a_handler_without_an_event_loop_waits_for_the_first_of_several(self):
        def handle(_, ctx):
            return ctx.wait_for_first(waits.signal("approve"), waits.sleep("deadline", "3d")).name

        self.assertRaises(Snooze, self.attempt, handle)
        self.assertEqual(self.attempt(handle, NOON + 3 * DAY), "deadline")
        self.store.send_signal("approve")
        self.assertEqual(self.attempt(handle, NOON + 3 * DAY), "deadline")

    def test_a_wait_that_is_used_as_its_value_is_fatal_before_anything_acts_on_it(self):
        for is_approved in (bool, lambda approval: approval != "no"):

            async def handle(_, ctx, is_approved=is_approved):
                approval = ctx.wait_for_signal("approve")
                if is_approved(approval):
                    ctx.step("charge", self.work("charge"))

            with warnings.catch_warnings(action="ignore"), self.assertRaisesRegex(Fatal, "`approve`.*await"):
                self.attempt(handle)
        self.assertEqual(self.ran, [])

    def test_a_replayed_failure_that_leads_to_another_step_is_fatal(self):
        def handle(_, ctx):
            try:
                ctx.step("card", self.work("card", failures=1))
            except Declined as error:
                name = "backup" if error.response is None else "invoice"
                ctx.step(name, self.work(name))
            ctx.sleep("cool-off", "1d")

        self.assertRaises(Snooze, self.attempt, handle)
        self.assertRaisesRegex(Fatal, "went on to `invoice`", self.attempt, handle, NOON + DAY)
        self.assertEqual(self.ran, ["card", "invoice"])

    def test_a_timeout_that_ends_the_attempt_starts_anew(self):
        async def handle(_, ctx):
            async def call():
                self.ran.append("call")
                if len(self.ran) == 1:
                    await asyncio.Event().wait()
                return "done"

            return await asyncio.wait_for(ctx.step("call", call), 60 if self.ran else 0.05)

        self.assertRaises(TimeoutError, self.attempt, handle)
        self.assertEqual(self.attempt(handle), "done")

    def test_a_wait_that_has_timed_out_in_asyncio_can_be_made_again(self):
        async def handle(_, ctx):
            for number in range(3):
                try:
                    return [number, await asyncio.wait_for(ctx.wait_for_signal("approve"), 86_400)]
                except TimeoutError:
                    ctx.step(f"remind {number}", self.work("remind"))

        self.assertRaises(Snooze, self.attempt, handle)
        self.assertRaises(Snooze, self.attempt, handle, NOON + DAY)
        self.store.send_signal("approve", "yes")
        for _ in range(2):
            self.assertEqual(self.attempt(handle, NOON + DAY), [1, "yes"])

    def test_as_completed_starts_its_coroutines_in_order(self):
        async def handle(_, ctx):
            async def start(number):
                self.ran.append(number)

            for each in asyncio.as_completed([start(number) for number in range(50)]):
                await each

        self.attempt(handle)
        self.assertEqual(self.ran, list(range(50)))

    def test_work_in_an_async_generator_keeps_the_job_from_being_suspended(self):
        async def pages():
            left, right = socket.socketpair()
            with left, right:
                left.setblocking(False)
                threading.Timer(0.1, right.send, [b"page"]).start()
                yield await asyncio.get_running_loop().sock_recv(left, 4)

        async def handle(_, ctx):
            cancel = asyncio.create_task(ctx.wait_for_signal("cancel"))
            found = [page async for page in pages()]
            cancel.cancel()
            return found

        self.assertEqual(self.attempt(handle), [b"page"])

    def test_a_timeout_that_has_passed_when_it_is_entered_does_not_beat_a_stored_winner(self):
        async def handle(_, ctx):
            async with asyncio.timeout(0 if self.ran else 60):
                return await ctx.wait_for_signal("approve")

        self.store.send_signal("approve", "yes")
        self.assertEqual(self.attempt(handle), "yes")
        self.ran.append("slowly")
        self.assertEqual(self.attempt(handle), "yes")

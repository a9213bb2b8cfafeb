import asyncio
import contextlib
import datetime
import enum
import socket
import threading
import time
import unittest
import warnings
from asyncio import as_completed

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
                name = "invoice" if type(error.response) is object else "backup"
                ctx.step(name, self.work(name))
            ctx.sleep("cool-off", "1d")

        self.assertRaises(Snooze, self.attempt, handle)
        self.assertRaisesRegex(Fatal, "went on to `invoice`", self.attempt, handle, NOON + DAY)
        # After a manual retry, `backup` counts as interrupted.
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

            for each in as_completed([start(number) for number in range(50)]):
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

    def test_a_timeout_does_not_beat_a_stored_winner_while_the_replay_is_slow(self):
        async def handle(_, ctx):
            is_replay = bool(self.ran)

            async def ship():
                await asyncio.to_thread(time.sleep, 0.3 if is_replay else 0)
                return await ctx.step("ship", done)

            async def done():
                return self.work("ship")()

            shipping = asyncio.create_task(ship())
            cancel = asyncio.create_task(ctx.wait_for_signal("cancel"))
            ended, _ = await asyncio.wait([shipping, cancel], timeout=0.05 if is_replay else 60, return_when="FIRST_COMPLETED")
            cancel.cancel()
            return [task.result() for task in ended]

        self.assertEqual([self.attempt(handle), self.attempt(handle)], [["ship"], ["ship"]])

    def test_a_stored_timeout_does_not_cut_short_the_work_that_preceded_it(self):
        async def handle(_, ctx):
            async def ask():
                quote = None
                with contextlib.suppress(TimeoutError):
                    async with asyncio.timeout(3600):
                        quote = await asyncio.to_thread(lambda: time.sleep(0.1) or "quote")
                        await ctx.wait_for_signal("accept")
                return quote

            quote, _ = await asyncio.gather(ask(), ctx.sleep("remind", "36h"))
            return quote

        for days in (0, 1):
            with self.assertRaises(Snooze):
                self.attempt(handle, NOON + days * DAY)
        self.assertEqual(self.attempt(handle, NOON + 2 * DAY), "quote")

    def test_a_race_keeps_its_winner_when_a_step_before_it_is_retried(self):
        async def handle(_, ctx):
            async def charge():
                return self.work("card", failures=1)()

            async def slowly():
                await asyncio.sleep(0.05)
                return "slow"

            async def quickly():
                return "fast"

            card = asyncio.create_task(ctx.step("card", charge))
            racers = [asyncio.create_task(ctx.step(work.__name__, work)) for work in (slowly, quickly)]
            ended, _ = await asyncio.wait(racers, return_when="FIRST_COMPLETED")
            self.ran.extend(task.result() for task in ended)
            await asyncio.wait(racers)
            await card

        with self.assertRaises(Declined):
            self.attempt(handle)
        self.attempt(handle)
        self.assertCountEqual(self.ran, ["card", "card", "fast", "fast"])

    def test_a_replayed_error_keeps_its_small_fields_and_says_what_it_has_lost(self):
        def fail():
            error = FileNotFoundError(2, "No such file", "invoice.pdf")
            error.pages = [{"text": "x" * 900} for _ in range(100)]
            error.due = {"on": datetime.date(2030, 1, 2), "parts": (1, b"2")}
            raise error

        def handle(_, ctx):
            try:
                ctx.step("read", fail)
            except FileNotFoundError as error:
                self.ran.append(error)
            ctx.sleep("cool-off", "1d")

        self.assertRaises(Snooze, self.attempt, handle)
        self.attempt(handle, NOON + DAY)
        original, replay = self.ran
        self.assertEqual((replay.errno, replay.filename, str(replay)), (2, "invoice.pdf", str(original)))
        self.assertEqual(replay.due, original.due)
        with self.assertRaisesRegex(LookupError, "`error.pages.0.text` wasn't stored"):
            str(replay.pages[0]["text"])

    def test_a_timeout_that_has_beaten_work_outside_steps_also_beats_the_step_that_it_leads_to(self):
        async def handle(_, ctx):
            is_replay = bool(self.ran)

            async def quote():
                return self.work("quote")()

            async def fall_back():
                return self.work("fall back")()

            try:
                async with asyncio.timeout(60 if is_replay else 0.02):
                    await asyncio.to_thread(time.sleep, 0 if is_replay else 0.3)
                    await ctx.step("quote", quote)
            except TimeoutError:
                await ctx.step("fall back", fall_back)
            await ctx.sleep("cool-off", "1d")

        self.assertRaises(Snooze, self.attempt, handle)
        self.attempt(handle, NOON + DAY)
        self.assertEqual(self.ran, ["fall back"])

"""A timer that has lost a race doesn't win it in a replay, however long the work outside steps takes."""

import asyncio
import contextvars
import datetime
import threading
import unittest
from contextlib import suppress
from unittest.mock import Mock, patch

from jobq.answers import Fatal, Retry, Snooze
from jobq.testing import NOON, FakeContext, FakeSteps
from jobq.timers import MAX_TIMERS, Timers

DAY = 86_400

# The timers have this delay in a replay. In the first attempt they have a day, so that they lose on any machine.
BRIEF = 0.05

without_holding = patch("jobq.late_timers.MAX_HOLD", 0)


async def charge():
    return "charged"


async def slow_io():
    """Outlasts the pending timers."""
    await asyncio.to_thread(threading.Event().wait, 4 * BRIEF)


async def endless_io():
    is_cancelled = threading.Event()
    try:
        await asyncio.to_thread(is_cancelled.wait)
    finally:
        is_cancelled.set()


async def backoff():
    await asyncio.sleep(0)
    for _ in range(12):
        await asyncio.sleep(BRIEF / 5)


async def with_wait_for(work, seconds):
    with suppress(TimeoutError):
        return await asyncio.wait_for(work, seconds)
    return "expired"


async def with_timeout(work, seconds):
    with suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            return await work
    return "expired"


async def with_sleep(work, seconds):
    tasks = [asyncio.create_task(work), asyncio.create_task(asyncio.sleep(seconds, "expired"))]
    done, pending = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    for task in pending:
        task.cancel()
    return done.pop().result()


async def charge_in_time(is_replay, ctx, delay, limit=with_wait_for):
    async def work():
        if is_replay:
            await delay()
        return await ctx.step("charge", charge)

    return await limit(work(), BRIEF if is_replay else DAY)


class LateTimersTest(unittest.TestCase):
    def replay(self, decide, *args):
        """Calls `decide` in two attempts, passing `is_replay`, and returns its second result."""

        async def handle(is_replay, ctx):
            decision = await decide(is_replay, ctx, *args)
            if not is_replay:
                await ctx.sleep("rest", "1d")
            return decision

        self.store = FakeSteps()
        self.assertRaises(Snooze, FakeContext(steps=self.store, now=NOON).run, handle, False)
        return FakeContext(steps=self.store, now=NOON + datetime.timedelta(days=1)).run(handle, True)

    def assert_is_retried(self, decide, *args):
        with self.assertRaisesRegex(Retry, "before the handler had reached step `charge`"):
            self.replay(decide, *args)

    def test_a_timer_stays_the_loser(self):
        for limit in (with_wait_for, with_timeout, with_sleep):
            for delay in (slow_io, backoff):
                with self.subTest(limit=limit.__name__, delay=delay.__name__):
                    self.assertEqual(self.replay(charge_in_time, delay, limit), "charged")

    def test_a_timer_stays_the_loser_after_an_earlier_step(self):
        async def decide(is_replay, ctx):
            await ctx.step("reserve", charge)
            return await charge_in_time(is_replay, ctx, slow_io)

        self.assertEqual(self.replay(decide), "charged")

    def test_a_timer_stays_the_loser_against_a_synchronous_step(self):
        async def decide(is_replay, ctx):
            async def work():
                await slow_io()
                return ctx.step("charge", lambda: "charged")

            return await with_timeout(work(), BRIEF if is_replay else DAY)

        self.assertEqual(self.replay(decide), "charged")

    def test_a_timeout_stays_the_winner_against_a_backoff_that_the_replay_does_not_need(self):
        async def decide(is_replay, ctx):
            async def work():
                if not is_replay:
                    await asyncio.sleep(DAY)
                return await ctx.step("charge", charge)

            return await with_timeout(work(), BRIEF)

        self.assertEqual(self.replay(decide), "expired")
        self.assertNotIn("charge", self.store.values)

    def test_a_synchronous_step_does_not_run_inside_a_timeout_that_has_expired_before(self):
        async def decide(is_replay, ctx):
            async def work():
                if not is_replay:
                    await endless_io()
                ctx.step("charge", lambda: None)

            await with_timeout(work(), BRIEF)
            ctx.step("cancel", lambda: None)

        self.assertRaisesRegex(Fatal, "`charge` is inside a timeout that expired", self.replay, decide)
        self.assertEqual(list(self.store.values), ["timer:timeout-1", "cancel"])

    def test_a_stored_sleep_that_the_replay_does_not_set_is_neither_awaited_nor_taken_for_a_timeout(self):
        async def decide(is_replay, ctx):
            beaten = asyncio.Event()
            charging = asyncio.create_task(with_timeout(ctx.step("charge", beaten.wait), DAY))
            if is_replay:
                with patch("jobq.scheduler.Scheduler._rest", side_effect=AssertionError("the replay waited")):
                    return await charging
            await asyncio.sleep(BRIEF)
            beaten.set()
            return await charging

        self.assertIs(self.replay(decide), True)

    def test_a_replay_waits_for_unstored_sleeps_that_lead_to_a_stored_timeout(self):
        async def decide(is_replay, ctx):
            decided = asyncio.Event()
            charging = asyncio.create_task(ctx.step("charge", decided.wait))
            for _ in range(MAX_TIMERS):
                await asyncio.sleep(0.001)
            await asyncio.sleep(BRIEF)
            done, _ = await asyncio.wait([charging], timeout=BRIEF)
            decided.set()
            await charging
            return "charged" if done else "expired"

        self.assertEqual(self.replay(decide), "expired")

    def test_the_work_after_the_last_stored_step_gets_the_full_timeout(self):
        async def decide(is_replay, ctx):
            async def work():
                if is_replay:
                    await asyncio.to_thread(threading.Event().wait, 1.1)
                return await asyncio.sleep(0.001, await ctx.step("charge", charge))

            return await with_timeout(work(), 1 if is_replay else DAY)

        self.assertEqual(self.replay(decide), "charged")

    @without_holding
    def test_a_loser_that_carries_on_cannot_hide_that_the_timeout_has_won(self):
        async def with_wait(work, seconds):
            task = asyncio.create_task(work)
            done, _ = await asyncio.wait([task], timeout=seconds)
            await task
            return "charged" if done else "expired"

        self.assert_is_retried(charge_in_time, slow_io, with_wait)

    @without_holding
    def test_a_timeout_still_ends_a_request_that_hangs_only_in_the_replay(self):
        async def decide(is_replay, ctx):
            if is_replay:
                await with_timeout(endless_io(), BRIEF)
            return await ctx.step("charge", charge)

        self.assertEqual(self.replay(decide), "charged")

    @without_holding
    def test_a_replay_that_times_out_cannot_return(self):
        self.assert_is_retried(charge_in_time, endless_io)

    @without_holding
    def test_a_replay_that_times_out_cannot_run_another_step(self):
        async def decide(is_replay, ctx, is_async):
            if await charge_in_time(is_replay, ctx, endless_io) == "charged":
                return
            with suppress(Exception):
                if is_async:
                    await ctx.step("charge-elsewhere", charge)
                else:
                    ctx.step("charge-elsewhere", lambda: None)

        for is_async in (True, False):
            with self.subTest(is_async=is_async):
                self.assert_is_retried(decide, is_async)
                self.assertNotIn("charge-elsewhere", self.store.values)

    @patch("jobq.scheduler.PATIENCE", 0)
    def test_a_replay_does_not_skip_a_step_that_a_backoff_delays_while_another_branch_waits(self):
        async def decide(is_replay, ctx):
            async def notify():
                if not is_replay:
                    await charging
                await ctx.step("notify", charge)

            async def retry():
                await slow_io()
                await backoff()

            charging = asyncio.create_task(charge_in_time(is_replay, ctx, retry))
            return await asyncio.gather(charging, notify())

        self.assert_is_retried(decide)


class BackoffTest(unittest.TestCase):
    def setUp(self):
        self.timers = Timers()

    def add_sleep(self, seconds):
        sleep = Mock(is_timeout=False, is_active=lambda: True, remaining=lambda: seconds)
        return contextvars.Context().run(self.timers.add, sleep)

    def test_a_shorter_sleep_that_starts_later_may_be_a_backoff(self):
        limit = self.add_sleep(60)
        self.add_sleep(1)
        self.assertTrue(self.timers.encloses_backoff(limit))

    def test_a_shorter_sleep_that_started_earlier_is_a_heartbeat(self):
        self.add_sleep(1)
        limit = self.add_sleep(60)
        self.assertFalse(self.timers.encloses_backoff(limit))

"""A replay takes the same path, however long the work outside steps takes."""

import asyncio
import datetime
import threading
import time
import unittest

from jobq.answers import Snooze
from jobq.testing import NOON, FakeContext, FakeSteps

DAY = 86_400


async def nothing():
    pass


class TimingTest(unittest.TestCase):
    def setUp(self):
        self.store = FakeSteps()

    def attempt(self, handle, day):
        """The handler's payload is whether this is a replay."""
        return FakeContext(steps=self.store, now=NOON + datetime.timedelta(days=day)).run(handle, day > 0)

    def replay_after_a_day(self, handle):
        self.assertRaises(Snooze, self.attempt, handle, 0)
        return self.attempt(handle, 1)

    def test_a_timeout_keeps_its_deadline_if_another_branch_reaches_its_step_later(self):
        async def handle(is_replay, ctx):
            overtaken = threading.Event()

            async def notify():
                if is_replay:
                    await asyncio.to_thread(overtaken.wait)
                overtaken.set()
                await ctx.step("notify", nothing)

            async def approve():
                if not is_replay:
                    await asyncio.to_thread(overtaken.wait)
                overtaken.set()
                async with asyncio.timeout(DAY):
                    await ctx.wait_for_signal("approve")

            _, error = await asyncio.gather(notify(), approve(), return_exceptions=True)
            return type(error)

        self.assertEqual(self.replay_after_a_day(handle), TimeoutError)

    def test_branches_that_overtake_each_other_keep_their_own_timeouts(self):
        async def handle(is_replay, ctx):
            overtaken = threading.Event()

            async def ask(name, days, is_slow):
                if is_slow:
                    await asyncio.to_thread(overtaken.wait)
                overtaken.set()
                try:
                    async with asyncio.timeout(days * DAY):
                        await ctx.wait_for_signal(name)
                except TimeoutError:
                    return name

            return await next(asyncio.as_completed([ask("short", 1, is_replay), ask("long", 7, not is_replay)]))

        self.assertEqual(self.replay_after_a_day(handle), "short")

    def test_a_timeout_keeps_its_deadline_if_earlier_work_needs_fewer_tries(self):
        async def handle(is_replay, ctx):
            if not is_replay:
                await asyncio.sleep(0.001)
            try:
                async with asyncio.timeout(DAY):
                    await ctx.wait_for_signal("approve")
            except TimeoutError:
                return "expired"

        self.assertEqual(self.replay_after_a_day(handle), "expired")

    def test_a_timeout_stays_the_winner_if_only_some_attempts_work_before_the_wait(self):
        async def handle(_, ctx):
            async def approve():
                if not is_cached:
                    await asyncio.to_thread(time.sleep, 0.01)
                return await ctx.wait_for_signal("approve")

            with self.assertRaises(TimeoutError):
                await asyncio.wait_for(approve(), DAY)
            await ctx.sleep("rest", "1d")
            return "expired"

        for is_cached_first in (True, False):
            with self.subTest(is_cached_first):
                self.store = FakeSteps()
                is_cached = is_cached_first
                self.assertRaises(Snooze, self.replay_after_a_day, handle)
                is_cached = not is_cached_first
                self.assertEqual(self.attempt(handle, 2), "expired")

    def test_a_timeout_around_other_work_keeps_its_deadline_if_earlier_branches_have_overtaken_each_other(self):
        async def handle(is_replay, ctx):
            overtaken = threading.Event()

            async def prepare(name, is_slow):
                if is_slow:
                    await asyncio.to_thread(overtaken.wait)
                overtaken.set()
                await ctx.step(name, nothing)

            await asyncio.gather(prepare("a", is_replay), prepare("b", not is_replay))
            try:
                async with asyncio.timeout(DAY):
                    await asyncio.to_thread(time.sleep, 0.01)
                    await ctx.wait_for_signal("approve")
            except TimeoutError:
                return "expired"

        self.assertEqual(self.replay_after_a_day(handle), "expired")

    def test_a_replay_does_not_restart_a_cancelled_step_to_look_for_an_outcome_that_nobody_received(self):
        async def race(*coroutines):
            tasks = [asyncio.create_task(each) for each in coroutines]
            await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            for task in tasks:
                task.cancel()

        async def handle(is_replay, ctx):
            tie = asyncio.Barrier(2)
            is_charging = asyncio.Event()

            async def runner_up():
                if is_replay:
                    await asyncio.Event().wait()
                await ctx.step("runner-up", finish_second)

            async def finish_second():
                await tie.wait()
                await asyncio.sleep(0)

            async def charge():
                charges.append(is_replay)
                is_charging.set()
                if not is_replay:
                    await asyncio.Event().wait()

            await race(ctx.step("winner", tie.wait), runner_up())
            await race(ctx.step("charge", charge), ctx.step("give-up", is_charging.wait))
            await ctx.sleep("rest", "1d")

        charges = []
        self.replay_after_a_day(handle)
        self.assertIn("runner-up", self.store.values)
        self.assertEqual(charges, [False])

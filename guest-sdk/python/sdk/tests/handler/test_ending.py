"""A job ends when its handler does."""

import asyncio
import contextlib
import warnings

from jobq import Fatal, Retry

from .support import WorkflowTest


class EndingTest(WorkflowTest):
    def setUp(self):
        super().setUp()
        self.enterContext(warnings.catch_warnings(action="ignore", category=RuntimeWarning))

    def test_running_steps_finish_but_nothing_begins_or_is_retried(self):
        async def handle(fails, ctx):
            has_ended = asyncio.Event()

            async def finish():
                await has_ended.wait()
                return await self.step(ctx, "nested")

            async def fail():
                self.ran.append("fails")
                await has_ended.wait()
                raise ValueError

            async def branch():
                await ctx.step("loser", finish)
                await self.step(ctx, "too late")

            others = [branch(), ctx.step("fails", fail), ctx.wait_for_signal("never")]
            tasks = [asyncio.create_task(each) for each in others]
            await asyncio.create_task(self.step(ctx, "winner"))
            has_ended.set()
            if fails:
                raise Retry("busy")
            return len(tasks)

        for fails in (False, True):
            self.setUp()
            with contextlib.suppress(Retry):
                self.attempt(handle, fails)
            self.assertEqual(list(self.store.values), ["winner", "nested", "loser"])
            self.assertEqual(self.ran, ["fails", "winner", "nested"])

    def test_a_running_step_that_needs_a_nested_backoff_is_abandoned(self):
        async def handle(_, ctx):
            has_ended = asyncio.Event()

            async def outer():
                await has_ended.wait()
                await self.step(ctx, "nested", ValueError())

            loser = asyncio.create_task(ctx.step("outer", outer))
            await asyncio.create_task(self.step(ctx, "winner"))
            has_ended.set()
            return loser.done()

        self.attempt(handle)
        self.assertEqual((list(self.store.values), self.ran), (["winner"], ["winner", "nested"]))

    def test_a_forgotten_wait_is_fatal_before_the_next_step_or_the_return(self):
        followers = [lambda ctx: self.step(ctx, "pay"), lambda ctx: ctx.step("pay", self.fail), lambda ctx: None]
        for follow in followers:

            async def handle(_, ctx):
                if ctx.wait_for_signal("approve") and (step := follow(ctx)):
                    await step

            self.assertRaisesRegex(Fatal, "`approve` isn't awaited", self.attempt, handle)
        self.assertEqual(self.ran, [])

    def test_a_wait_that_was_passed_to_a_task_is_not_forgotten(self):
        async def handle(_, ctx):
            approval = asyncio.create_task(ctx.wait_for_signal("approve"))
            ctx.step("ask", lambda: None)
            asyncio.create_task(ctx.sleep("unwanted", 1)).cancel()
            await approval

        self.suspend(handle)

    def test_a_forgotten_step_is_fatal_unless_it_is_cancelled(self):
        def attempt(start):
            async def handle(_, ctx):
                start(self.step(ctx, "mail"))

            self.attempt(handle)

        for start in (id, asyncio.create_task):
            self.assertRaisesRegex(Fatal, "step `mail` didn't run", attempt, start)
        attempt(lambda step: asyncio.create_task(step).cancel())

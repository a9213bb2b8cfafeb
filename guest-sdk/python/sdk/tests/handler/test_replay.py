"""A replay retraces its history, and every race has the same winner again."""

import asyncio

from jobq import Fatal, Retry, RetryAfter, StepFailed, waits

from .support import WorkflowTest, race, throw


class HistoryTest(WorkflowTest):
    def test_a_replay_that_leaves_its_history_fails_until_the_old_code_is_back(self):
        def handle(name, ctx):
            ctx.step(name, lambda: self.ran.append(name))
            return ctx.wait_for_signal("go")

        self.suspend(handle, "charge")
        self.store.send_signal("go", 1)
        self.assertRaisesRegex(Retry, "left its history.*`charge`", self.attempt, handle, "renamed")
        self.assertRaisesRegex(Retry, "left its history", self.attempt, lambda _: "paid")
        self.assertEqual((self.attempt(handle, "charge"), self.ran), (1, ["charge"]))

    def test_patched_is_false_only_for_a_job_that_went_past_it(self):
        async def handle(is_new, ctx):
            await ctx.wait_for_signal("start")
            name = await self.step(ctx, "new" if is_new and ctx.patched("v2") else "old")
            await ctx.wait_for_signal("end")
            return name

        for is_started, expected in ((True, "old"), (False, "new")):
            self.setUp()
            if is_started:
                self.store.send_signal("start")
            self.suspend(handle, False)
            self.store.send_signal("start")
            self.suspend(handle, True)
            self.store.send_signal("end")
            self.assertEqual((self.attempt(handle, True), self.ran), (expected, [expected]))

    def test_as_completed_starts_its_coroutines_in_order(self):
        async def handle(_, ctx):
            slot = asyncio.Lock()

            async def send(name):
                async with slot:
                    return await self.step(ctx, name)

            return [await each for each in asyncio.as_completed([send(name) for name in names])]

        names = [str(number) for number in range(30)]
        self.assertEqual(self.attempt(handle), names)


class RaceTest(WorkflowTest):
    def test_a_race_has_one_winner_even_if_all_waits_are_over(self):
        async def handle(_, ctx):
            return await race(ctx.wait_for_signal("approve"), ctx.wait_for_signal("reject"), ctx.sleep("deadline", 0))

        self.store.send_signal("approve", "approved")
        self.store.send_signal("reject", "rejected")
        self.assertEqual([self.attempt(handle), self.attempt(handle)], ["approved"] * 2)

    def test_a_race_keeps_its_winner_when_the_losers_end_later(self):
        async def handle(_, ctx):
            tasks = [asyncio.create_task(ctx.wait_for_signal(name)) for name in ("approve", "reject")]
            [winner], [loser] = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            return [winner.result(), await loser]

        self.store.send_signal("reject", "rejected")
        self.suspend(handle)
        self.store.send_signal("approve", "approved")
        self.assertEqual([self.attempt(handle), self.attempt(handle)], [["rejected", "approved"]] * 2)

    def test_the_handler_reacts_fully_to_an_outcome_however_deep_its_tasks_are(self):
        async def handle(_, ctx):
            async def nested(name, depth):
                return await (asyncio.create_task(nested(name, depth - 1)) if depth else ctx.wait_for_signal(name))

            tasks = [asyncio.create_task(nested("deep", 100)), asyncio.create_task(nested("shallow", 0))]
            [winner], [loser] = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            await loser
            return winner.result()

        self.store.send_signal("deep", "deep")
        self.suspend(handle)
        self.store.send_signal("shallow", "shallow")
        self.assertEqual([self.attempt(handle), self.attempt(handle)], ["deep"] * 2)

    def test_a_wait_beats_an_endless_series_of_quick_steps(self):
        async def handle(_, ctx):
            async def poll():
                for number in range(50):
                    await self.step(ctx, f"poll:{number}")

            return await race(poll(), ctx.wait_for_signal("cancel"))

        self.store.send_signal("cancel", "cancelled")
        self.assertEqual(self.attempt(handle), "cancelled")

    def test_a_handler_without_an_event_loop_waits_for_the_first_of_several(self):
        def handle(_, ctx):
            approve = waits.signal("approve")
            first = ctx.wait_for_first(approve, waits.sleep("remind", "1d"))
            return [first.name, ctx.wait_for_first(approve).value]

        self.pass_seconds(self.suspend(handle))
        self.suspend(handle)
        self.store.send_signal("approve", 7)
        self.assertEqual(self.attempt(handle), ["remind", 7])

    def test_a_cancelled_wait_can_be_made_again(self):
        async def handle(_, ctx):
            await race(ctx.wait_for_signal("approve"), ctx.sleep("remind", 0))
            await self.step(ctx, "mail")
            return await ctx.wait_for_signal("approve")

        self.suspend(handle)
        self.store.send_signal("approve", 7)
        self.assertEqual((self.attempt(handle), self.ran), (7, ["mail"]))

    def test_a_handler_can_run_its_own_loop(self):
        def handle(_, ctx):
            async def branch(name):
                return await self.step(ctx, name)

            async def main(*names):
                return await asyncio.gather(*map(branch, names))

            return asyncio.run(main("a", "b")) + asyncio.run(main("c"))

        self.assertEqual(self.attempt(handle), ["a", "b", "c"])


class CancellationTest(WorkflowTest):
    def test_the_caller_sees_a_cancellation_before_the_work_has_unwound_as_it_does_in_a_replay(self):
        async def handle(_, ctx):
            has_moved_on = asyncio.Event()

            async def slow():
                try:
                    await asyncio.Event().wait()
                finally:
                    await has_moved_on.wait()
                    self.ran.append("unwound")

            try:
                async with asyncio.TaskGroup() as group:
                    group.create_task(ctx.step("slow", slow))
                    group.create_task(self.step(ctx, "fails", Fatal()))
            except* StepFailed:
                has_moved_on.set()
            return await ctx.wait_for_signal("go")

        self.suspend(handle)
        self.store.send_signal("go", 1)
        self.assertEqual((self.attempt(handle), self.ran), (1, ["fails", "unwound"]))

    def test_a_step_that_is_cancelled_after_its_work_has_ended_is_stored_and_still_loses(self):
        async def handle(_, ctx):
            winner = await race(self.step(ctx, "a"), self.step(ctx, "b"))
            await ctx.wait_for_signal("go")
            return winner

        self.suspend(handle)
        self.store.send_signal("go")
        self.assertEqual((self.attempt(handle), self.ran, self.store.values["b"]), ("a", ["a", "b"], "b"))

    def test_a_cancelled_step_is_not_retried(self):
        async def handle(_, ctx):
            await race(self.step(ctx, "flaky", RetryAfter("busy", seconds=60)), ctx.sleep("limit", 10))
            await ctx.sleep("later", 100)

        self.assertEqual(self.suspend(handle), 10)
        self.pass_seconds(10)
        self.pass_seconds(self.suspend(handle))
        self.attempt(handle)
        self.assertEqual(self.ran, ["flaky"])


class NestingTest(WorkflowTest):
    def test_a_nested_backoff_suspends_the_job_and_the_outer_step_starts_again(self):
        async def handle(_, ctx):
            async def outer():
                return await asyncio.gather(self.step(ctx, "a"), self.step(ctx, "b", RetryAfter("busy", seconds=60)))

            return await ctx.step("outer", outer)

        self.pass_seconds(self.suspend(handle))
        self.assertEqual((self.attempt(handle), self.ran), (["a", "b"], ["a", "b", "b"]))

    def test_a_nested_race_keeps_its_winner_in_the_next_try(self):
        async def handle(_, ctx):
            async def outer():
                winner = await race(self.step(ctx, "a", ValueError()), self.step(ctx, "b"))
                return winner if ctx.interrupted else throw(ValueError())

            return await ctx.step("outer", outer)

        self.suspend(handle)
        self.assertEqual(self.attempt(handle), "b")

    def test_a_step_is_stored_after_the_nested_steps_that_it_has_left_running(self):
        async def handle(_, ctx):
            async def outer():
                has_returned = asyncio.Event()
                slow = asyncio.create_task(ctx.step("slow", has_returned.wait))
                await self.step(ctx, "fast")
                asyncio.get_running_loop().call_later(0.01, has_returned.set)
                return slow.done()

            await ctx.step("outer", outer)

        self.attempt(handle)
        self.assertEqual(list(self.store.values), ["fast", "slow", "outer"])

    def test_a_nested_failure_is_final_for_the_outer_step_unless_it_is_wrapped(self):
        def handle(wraps, ctx):
            def outer():
                try:
                    ctx.step("inner", lambda: throw(KeyError("id")), tries=1)
                except StepFailed as error:
                    raise ValueError("wrapped") if wraps else error from error

            ctx.step("outer", outer)

        self.assertRaisesRegex(StepFailed, "^step `outer` failed: KeyError: 'id'$", self.attempt, handle, False)
        self.setUp()
        self.suspend(handle, True)

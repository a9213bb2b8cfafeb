"""Steps and waits race only with each other."""

import asyncio
import contextlib
import contextvars
import threading
from concurrent.futures import ThreadPoolExecutor

from jobq import Fatal

from .support import WorkflowTest, race

DAY = 86_400

library = {"__name__": "client", "asyncio": asyncio}
LIBRARY_SOURCE = """
async def get():
    await asyncio.Event().wait()

async def get_first():
    await asyncio.wait([asyncio.Future()])

async def join(task):
    return await task
"""
exec(compile(LIBRARY_SOURCE, "/site-packages/client.py", "exec"), library)


class RefusalTest(WorkflowTest):
    def assert_refused(self, handle, *texts):
        """The error must point at the handler's code."""
        with self.assertRaisesRegex(Fatal, r"(test_mixing|support)\.py:\d+.*move that code into a step") as caught:
            self.attempt(handle)
        for text in texts:
            self.assertIn(text, str(caught.exception))

    def test_a_timeout_around_a_wait_is_fatal_even_if_it_is_caught(self):
        async def handle(_, ctx):
            with contextlib.suppress(BaseException):
                await asyncio.wait_for(ctx.wait_for_signal("approve"), DAY)
            await self.step(ctx, "pay")

        self.store.send_signal("approve")
        self.assert_refused(handle, "timer", "`approve`", f":{handle.__code__.co_firstlineno + 2} ", "`sleep`")
        self.assertEqual(self.ran, [])

    def test_a_timeout_around_a_synchronous_step_is_fatal(self):
        async def handle(_, ctx):
            async with asyncio.timeout(DAY):
                ctx.step("pay", lambda: None)

        self.assert_refused(handle, "timer", "`pay`")

    def test_a_sleep_in_a_task_of_its_own_is_fatal_even_beside_a_loser(self):
        async def handle(_, ctx):
            tasks = [asyncio.create_task(ctx.wait_for_signal("loser")), asyncio.create_task(ctx.sleep("winner", 0))]
            await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            await asyncio.create_task(asyncio.sleep(DAY))

        self.assert_refused(handle, "timer", "`loser`")

    def test_a_timer_that_fires_before_the_scheduler_looks_is_fatal_too(self):
        async def handle(_, ctx):
            await race(asyncio.sleep(1e-9), ctx.wait_for_signal("approve"))

        self.assert_refused(handle, "`approve`")

    def test_a_thread_must_not_resume_the_handler_while_a_step_runs(self):
        async def handle(_, ctx):
            has_begun = threading.Event()

            async def work():
                has_begun.set()
                await asyncio.Event().wait()

            await race(asyncio.to_thread(has_begun.wait), ctx.step("slow", work))

        self.assert_refused(handle, "resumed", "`slow`")

    def test_a_step_must_not_resume_the_handler_because_a_replay_skips_its_work(self):
        async def handle(_, ctx):
            event = asyncio.Event()

            async def work():
                event.set()

            await asyncio.gather(event.wait(), ctx.step("set", work))

        self.assert_refused(handle, "resumed", "`set`")

    def test_a_job_is_not_suspended_while_a_task_is_blocked_on_io(self):
        async def rows():
            yield await library["get"]()

        async def first_row():
            async for row in rows():
                return row

        for start in (library["get"], library["get_first"], first_row, lambda: asyncio.StreamReader().read(1)):

            async def handle(_, ctx):
                await race(start(), ctx.sleep("deadline", "3d"))

            self.assert_refused(handle, "can't be suspended for `deadline`")

    def test_steps_and_waits_are_refused_in_other_threads(self):
        def handle(_, ctx):
            with ThreadPoolExecutor() as pool:
                pool.submit(ctx.wait_for_signal, "approve")
            return "done"

        self.assertRaisesRegex(Fatal, "`approve` was called from another thread", self.attempt, handle)


class ToleranceTest(WorkflowTest):
    def test_a_step_is_retried_while_a_library_waits_for_it(self):
        async def handle(_, ctx):
            return await library["join"](asyncio.create_task(self.step(ctx, "flaky", OSError())))

        self.assertEqual(self.attempt(handle), "flaky")

    def test_timers_and_threads_are_fine_between_steps(self):
        async def handle(_, ctx):
            await self.step(ctx, "a")
            await asyncio.wait_for(asyncio.gather(asyncio.sleep(0.001), asyncio.to_thread(int)), DAY)
            return await self.step(ctx, "b")

        self.assertEqual(self.attempt(handle), "b")

    def test_timers_and_threads_are_fine_inside_steps_and_outside_the_handler(self):
        async def handle(_, ctx):
            async def work():
                asyncio.get_running_loop().call_later(DAY, print)
                await asyncio.wait_for(asyncio.gather(asyncio.sleep(0.001), asyncio.to_thread(int)), DAY)

            contextvars.Context().run(asyncio.get_running_loop().call_later, DAY, print)
            await asyncio.gather(ctx.step("query", work), ctx.sleep("nap", 60))

        self.assertEqual((self.suspend(handle), list(self.store.values)), (60, ["query"]))

    def test_the_callbacks_of_a_connection_that_was_opened_outside_steps_are_not_the_handlers(self):
        async def handle(_, ctx):
            loop = asyncio.get_running_loop()
            connection = contextvars.copy_context()

            def on_data(reply):
                loop.call_later(DAY, print)
                loop.call_soon(reply.set_result, "row")

            async def query():
                reply = loop.create_future()
                loop.call_soon(on_data, reply, context=connection)
                return await reply

            return await ctx.step("query", query)

        self.assertEqual(self.attempt(handle), "row")

    def test_tasks_may_wait_for_each_other(self):
        async def handle(_, ctx):
            queue = asyncio.Queue()

            async def consume():
                return await self.step(ctx, await queue.get())

            async with asyncio.TaskGroup() as group:
                consumer = group.create_task(consume())
                await queue.put(await ctx.wait_for_signal("go"))
            return consumer.result()

        self.suspend(handle)
        self.store.send_signal("go", "send")
        self.assertEqual(self.attempt(handle), "send")

    def test_a_step_that_spins_does_not_hold_up_the_others(self):
        async def handle(_, ctx):
            async def spin():
                while "other" not in self.store.values:
                    await asyncio.sleep(0)

            await asyncio.gather(ctx.step("spin", spin), self.step(ctx, "other"))

        self.attempt(handle)

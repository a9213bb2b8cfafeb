import asyncio
import threading
from decimal import Decimal
from functools import partial
from typing import Any

from jobq import AsyncClient, Context, JobFailed, NewJob, RetryAfter, Worker

from .daemon import WAIT_TIMEOUT, DaemonTest


class AsyncTest(DaemonTest):
    def test_one_client_serves_several_event_loops(self) -> None:
        client = AsyncClient(self.daemon.url, timeout=WAIT_TIMEOUT)
        (added,) = asyncio.run(client.enqueue_many([NewJob("other", [1])]))
        asyncio.run(client.cancel(added.id))
        with self.assertRaises(JobFailed):
            asyncio.run(client.wait(added.id))
        asyncio.run(client.retry(added.id))
        self.assertEqual(asyncio.run(client.get(added.id)).payload, [1])
        self.assertEqual(asyncio.run(client.request("GET", f"/v1/jobs/{added.id}"))["status"], "pending")

    def test_a_handler_that_never_awaits_a_wait_does_not_complete(self) -> None:
        async def handler(payload: Any, ctx: Context) -> None:
            ctx.sleep("nap", "1d")

        self.start(handler)
        self.assertIn("`nap` isn't awaited", self.ended(self.client.enqueue("work").id).error or "")

    def test_concurrent_steps_run_once_and_keep_their_own_follow_ups(self) -> None:
        ran = []

        async def handler(payload: Any, ctx: Context) -> Any:
            both = asyncio.Event()

            async def work(name: str) -> Decimal:
                ran.append(name)
                both.set() if len(ran) > 1 else await both.wait()
                ctx.enqueue("other", tags={name: ctx.job_id})
                if name == "fails" and ctx.interrupted == 0:
                    raise RetryAfter("busy", seconds=0)
                return Decimal("1.10")

            steps = [ctx.step(name, partial(work, name)) for name in ("passes", "fails")]
            return await asyncio.gather(*steps)

        self.start(handler)
        job = self.ended(self.client.enqueue("work").id)
        self.assertEqual((job.result, sorted(ran)), (["1.10", "1.10"], ["fails", "fails", "passes"]))
        self.assertEqual([len(self.tagged(f"{name}={job.id}")) for name in ("passes", "fails")], [1, 1])

    def test_a_step_that_is_not_awaited_fails_the_job(self) -> None:
        async def handler(payload: Any, ctx: Context) -> None:
            ctx.step("forgotten", partial(asyncio.sleep, 0))  # type: ignore[unused-coroutine]

        self.start(handler)
        job = self.ended(self.client.enqueue("work").id)
        self.assertEqual(job.status, "dead")
        self.assertIn("step `forgotten` didn't run", job.error or "")

    def test_a_step_that_fails_unnoticed_in_a_task_fails_the_attempt(self) -> None:
        async def handler(payload: Any, ctx: Context) -> None:
            async def divide() -> float:
                return 1 / 0

            await asyncio.wait([asyncio.create_task(ctx.step("divide", divide))])

        self.start(handler)
        job = self.ended(self.client.enqueue("work", max_attempts=1).id)
        self.assertEqual(job.status, "dead")
        self.assertIn("ZeroDivisionError", job.error or "")

    def test_a_task_or_thread_that_has_failed_unnoticed_fails_the_attempt(self) -> None:
        async def handler(payload: Any, ctx: Context) -> None:
            failing: asyncio.Future[int]
            if payload == "thread":
                failing = asyncio.get_running_loop().run_in_executor(None, int, "x")
            else:
                failing = asyncio.create_task(asyncio.to_thread(int, "x"))
            await asyncio.wait([failing])
            if payload == "noticed":
                failing.exception()

        self.start(handler)
        for payload in ("task", "thread"):
            job = self.ended(self.client.enqueue("work", payload, max_attempts=1).id)
            self.assertIn("invalid literal", job.error or "")
        self.assertEqual(self.ended(self.client.enqueue("work", "noticed").id).status, "completed")

    def test_a_step_is_not_stored_if_its_task_has_failed_unnoticed(self) -> None:
        async def handler(payload: Any, ctx: Context) -> int:
            async def work() -> int:
                await asyncio.wait([asyncio.create_task(asyncio.to_thread(lambda: 1 / ctx.interrupted))])
                return ctx.interrupted

            return int(await ctx.step("divide", work))

        self.start(handler)
        self.assertEqual(self.ended(self.client.enqueue("work", max_attempts=2).id).result, 1)

    def test_a_step_that_has_lost_a_race_can_still_retrieve_an_exception(self) -> None:
        async def handler(payload: Any, ctx: Context) -> None:
            has_failed = asyncio.Event()
            has_returned = asyncio.Event()

            async def lose() -> None:
                failing = asyncio.create_task(asyncio.to_thread(int, "x"))
                await asyncio.wait([failing])
                has_failed.set()
                await has_returned.wait()
                failing.exception()

            steps = [ctx.step("loser", lose), ctx.step("winner", has_failed.wait)]
            await asyncio.wait([asyncio.create_task(step) for step in steps], return_when=asyncio.FIRST_COMPLETED)
            has_returned.set()

        self.start(handler)
        self.assertEqual(self.ended(self.client.enqueue("work", max_attempts=1).id).status, "completed")

    def test_a_handler_is_cancelled_at_its_timeout_and_cannot_complete_then(self) -> None:
        async def handler(payload: Any, ctx: Context) -> str:
            try:
                if payload == "hang":
                    await asyncio.Event().wait()
            except asyncio.CancelledError:
                seen.append(ctx.is_cancelled())
            return "done"

        seen: list[bool] = []
        self.start(handler, concurrency=1)
        late = self.client.enqueue("work", "hang", timeout="1s", max_attempts=1).id
        self.assertEqual(self.ended(self.client.enqueue("work").id).result, "done")
        self.assertEqual((self.ended(late).status, self.outcomes(late), seen), ("dead", ["timed_out"], [True]))

    def test_run_refuses_to_block_an_event_loop(self) -> None:
        async def main() -> None:
            Worker(self.client).run()

        with self.assertRaisesRegex(RuntimeError, "run_async"):
            asyncio.run(main())

    def test_run_async_uses_the_callers_loop_and_hands_jobs_back_when_cancelled(self) -> None:
        async def main() -> str:
            client, begun = AsyncClient(self.daemon.url, timeout=WAIT_TIMEOUT), asyncio.Event()
            worker = Worker(client, grace=0, cancel_grace=WAIT_TIMEOUT)

            @worker.job("work")
            async def handler(payload: Any, ctx: Context) -> None:
                begun.set()
                try:
                    await asyncio.Event().wait()
                finally:
                    await client.get(ctx.job_id)
                    cleaned_up_in.append(threading.current_thread())

            running = asyncio.create_task(worker.run_async())
            added = await client.enqueue("work")
            await begun.wait()
            running.cancel()
            with self.assertRaises(asyncio.CancelledError):
                await running
            self.assertEqual(cleaned_up_in, [threading.current_thread()])
            return added.id

        cleaned_up_in: list[threading.Thread] = []
        job = self.client.get(asyncio.run(main()))
        self.assertEqual((job.status, job.attempts), ("pending", 0))
        self.client.cancel(job.id)

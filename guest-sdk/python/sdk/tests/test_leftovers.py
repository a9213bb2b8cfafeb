"""Tasks that an async handler or one of its steps starts and doesn't await."""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any
from unittest import mock

from jobq import Context, Job

from .daemon import DaemonTest

FAILED_LATE = "step `notify` was stored before work that it had started failed"
CUT_OFF = "step `notify` was stored before work that it had started had ended"


async def slow_call() -> None:
    """Simulates I/O that the worker has to wait for. No test relies on it to order events."""
    await asyncio.sleep(0.5)


async def fail_later() -> None:
    await slow_call()
    int("x")


async def leave_task(ctx: Context, work: Callable[[], Any]) -> list[asyncio.Task[None]]:
    """Stores a step that leaves a task running. Returns that task, unless the step is replayed."""
    tasks: list[asyncio.Task[None]] = []
    is_stored = asyncio.Event()

    async def work_once_stored() -> None:
        await is_stored.wait()
        await work()

    async def notify() -> None:
        tasks.append(asyncio.create_task(work_once_stored()))

    await ctx.step("notify", notify)
    is_stored.set()
    return tasks


class LeftoverTest(DaemonTest):
    def outcome(self, handler: Callable[[Any, Context], Awaitable[Any]], **options: Any) -> Job:
        self.start(handler)
        return self.ended(self.client.enqueue("work", **options).id)

    def assert_dead_at_once(self, job: Job, *texts: str) -> None:
        self.assertEqual((job.status, job.attempts), ("dead", 1))
        for text in texts:
            self.assertIn(text, job.error or "")

    def test_a_job_completes_beside_the_idle_tasks_of_its_handler(self) -> None:
        async def handler(payload: Any, ctx: Context) -> None:
            await leave_task(ctx, asyncio.Event().wait)
            asyncio.create_task(asyncio.sleep(3600))

        self.assertEqual(self.outcome(handler, max_attempts=1).status, "completed")

    def test_a_short_task_that_nothing_awaits_is_part_of_the_job(self) -> None:
        async def enqueue_later(ctx: Context) -> None:
            await slow_call()
            ctx.enqueue("other")

        async def handler(payload: Any, ctx: Context) -> None:
            asyncio.create_task(fail_later() if payload else enqueue_later(ctx))

        self.assertEqual(len(self.outcome(handler).raw["follow_ups"]), 1)
        self.assert_dead_at_once(self.ended(self.client.enqueue("work", True, max_attempts=1).id), "invalid literal")

    def test_work_that_has_failed_unnoticed_fails_the_attempt(self) -> None:
        starters: dict[str, Callable[[], asyncio.Future[Any]]] = {
            "task": lambda: asyncio.create_task(fail_later()),
            "gather": lambda: asyncio.gather(asyncio.gather(fail_later())),
            "shield": lambda: asyncio.shield(fail_later()),
        }

        async def handler(payload: Any, ctx: Context) -> None:
            await asyncio.wait([starters[payload]()])

        self.start(handler)
        for name in starters:
            with self.subTest(name):
                job = self.ended(self.client.enqueue("work", name, max_attempts=1).id)
                self.assert_dead_at_once(job, "invalid literal")

    def test_caught_and_cancelled_work_is_no_failure(self) -> None:
        async def handler(payload: Any, ctx: Context) -> None:
            asyncio.create_task(asyncio.sleep(3600)).cancel()
            asyncio.gather(asyncio.sleep(3600)).cancel()
            await asyncio.gather(asyncio.shield(fail_later()), asyncio.gather(fail_later()), return_exceptions=True)

        self.assertEqual(self.outcome(handler, max_attempts=1).status, "completed")

    def test_a_stored_steps_failure_is_fatal_however_the_attempt_ends(self) -> None:
        async def handler(payload: Any, ctx: Context) -> None:
            tasks = await leave_task(ctx, fail_later)
            if payload == "sleep":
                await ctx.sleep("nap", "1s")
            elif payload == "raise" and ctx.attempt == 1:
                raise ConnectionError
            elif payload == "rethrow":
                await asyncio.gather(*tasks)
            else:
                await asyncio.wait(tasks)

        self.start(handler)
        for ending in ("return", "sleep", "raise", "rethrow"):
            with self.subTest(ending):
                job = self.ended(self.client.enqueue("work", ending).id)
                self.assert_dead_at_once(job, FAILED_LATE, "invalid literal")

    def test_the_error_names_the_outermost_step_because_a_replay_skips_the_others(self) -> None:
        async def handler(payload: Any, ctx: Context) -> None:
            async def outer() -> None:
                tasks.extend(await leave_task(ctx, lambda: fail_when(is_stored)))

            async def fail_when(event: asyncio.Event) -> None:
                await event.wait()
                int("x")

            tasks: list[asyncio.Task[None]] = []
            is_stored = asyncio.Event()
            await ctx.step("outer", outer)
            is_stored.set()
            await asyncio.wait(tasks)

        self.assert_dead_at_once(self.outcome(handler), "--from outer")

    def test_a_retry_waits_for_the_task_of_a_stored_step(self) -> None:
        events = []

        async def work() -> None:
            await slow_call()
            events.append("done")

        async def handler(payload: Any, ctx: Context) -> None:
            events.append("attempt")
            if await leave_task(ctx, work):
                raise ConnectionError

        self.assertEqual(self.outcome(handler).status, "completed")
        self.assertEqual(events, ["attempt", "done", "attempt"])

    def test_a_retry_cannot_leave_the_task_of_a_stored_step_behind(self) -> None:
        async def handler(payload: Any, ctx: Context) -> None:
            if await leave_task(ctx, asyncio.Event().wait):
                raise ConnectionError

        with mock.patch("jobq.workflow.leftovers.GRACE", 0.1):
            self.assert_dead_at_once(self.outcome(handler), CUT_OFF, "ConnectionError")

"""Blocking calls in async handlers, async code in `def` handlers, and threads in both."""

import asyncio
import functools
import queue
import threading
from collections.abc import AsyncIterator, Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import Any

from jobq import AsyncClient, Context, Fatal, Retry, RetryAfter

from .daemon import WAIT_TIMEOUT, DaemonTest, wait_until


@dataclass
class Order:
    number: int


def be_busy() -> None:
    raise RetryAfter("busy", seconds=3600)


def hidden(handle: Callable[..., Any]) -> Callable[..., Any]:
    @functools.wraps(handle)
    def wrapper(*args: Any) -> Any:
        return handle(*args)

    return wrapper


class StyleTest(DaemonTest):
    def wait_for_suspension(self, id: str) -> None:
        wait_until("the job is suspended", lambda: bool(self.outcomes(id)))
        self.assertEqual(self.outcomes(id), ["snoozed"], self.client.get(id).error)

    def result_after_signal(self, payload: object = None) -> Any:
        """Runs a job that waits for the signal `go`, so that it has a second attempt."""
        id = self.client.enqueue("work", payload, max_attempts=1).id
        self.wait_for_suspension(id)
        self.client.send_signal(id, "go")
        return self.result_of(id)


class BlockingInAsyncTest(StyleTest):
    def test_blocking_steps_and_patched_return_their_values_in_every_attempt(self) -> None:
        def charge() -> str:
            ran.append("charge")
            return "paid"

        async def ship() -> str:
            ran.append("ship")
            return "shipped"

        async def handler(payload: Any, ctx: Context) -> None:
            seen.append([ctx.step("charge", charge), ctx.patched("v2"), await ctx.step("ship", ship)])
            await ctx.wait_for_signal("go")

        ran: list[str] = []
        seen: list[object] = []
        self.start(handler)
        self.result_after_signal()
        self.assertEqual((seen, ran), ([["paid", True, "shipped"]] * 2, ["charge", "ship"]))

    def test_patched_may_be_called_while_an_async_step_runs(self) -> None:
        async def handler(payload: Any, ctx: Context) -> bool:
            has_asked = asyncio.Event()
            slow = asyncio.create_task(ctx.step("slow", has_asked.wait))
            await asyncio.create_task(ctx.step("fast", functools.partial(asyncio.sleep, 0)))
            is_new = ctx.patched("v2")
            has_asked.set()
            await slow
            return is_new

        self.start(handler)
        self.assertIs(self.result_of(self.client.enqueue("work", max_attempts=1).id), True)

    def test_a_blocking_step_is_tried_again(self) -> None:
        async def handler(payload: Any, ctx: Context) -> Any:
            def call() -> int:
                if ctx.interrupted < 2:
                    raise Retry("busy")
                return ctx.interrupted

            return ctx.step("call", call, tries=3)

        self.start(handler)
        self.assertEqual(self.result_of(self.client.enqueue("work", max_attempts=1).id), 2)

    def test_the_backoff_of_a_blocking_step_lets_every_cleanup_await(self) -> None:
        @asynccontextmanager
        async def resource(name: str, ctx: Context) -> AsyncIterator[None]:
            try:
                yield
            finally:
                try:
                    # A second cancellation would arrive within a few iterations of the loop.
                    for _ in range(20):
                        await asyncio.sleep(0)
                    await client.get(ctx.job_id)
                    cleanups.put(name)
                except asyncio.CancelledError:
                    cleanups.put(f"{name} was interrupted")
                    raise

        async def handler(payload: str, ctx: Context) -> None:
            async def call() -> None:
                async with resource("inner", ctx):
                    ctx.step("call", be_busy)

            async def in_task_group() -> None:
                async with asyncio.TaskGroup() as group:
                    group.create_task(call())

            places: dict[str, Callable[[], Awaitable[object]]] = {
                "handler": call,
                "task": lambda: asyncio.create_task(call()),
                "gather": lambda: asyncio.gather(call(), asyncio.Event().wait()),
                "task group": in_task_group,
                "async step": lambda: ctx.step("outer", call),
            }
            async with resource("outer", ctx):
                await places[payload]()

        cleanups: queue.Queue[str] = queue.Queue()
        client = AsyncClient(self.daemon.url, timeout=WAIT_TIMEOUT)
        self.start(handler)
        for place in ("handler", "task", "gather", "task group", "async step"):
            with self.subTest(place):
                id = self.client.enqueue("work", place).id
                self.wait_for_suspension(id)
                self.assertCountEqual([cleanups.get(timeout=WAIT_TIMEOUT) for _ in range(2)], ["inner", "outer"])
                job = self.client.get(id)
                self.assertEqual((job.status, job.attempts), ("pending", 0))

    def test_a_blocking_step_beside_an_async_one_is_fatal(self) -> None:
        async def handler(payload: Any, ctx: Context) -> None:
            other = asyncio.create_task(ctx.step("other", asyncio.Event().wait))
            await asyncio.sleep(0)
            ctx.step("blocking", int)
            await other

        self.start(handler)
        job = self.ended(self.client.enqueue("work").id)
        self.assertEqual((job.status, job.attempts), ("dead", 1))
        self.assertRegex(job.error or "", "`blocking` is synchronous.*`other`")


class AsyncInBlockingTest(StyleTest):
    def test_a_handler_can_run_concurrent_steps_and_waits_on_its_own_loop(self) -> None:
        def handler(payload: Any, ctx: Context) -> Any:
            async def main() -> Any:
                both = asyncio.Barrier(2)

                async def work(name: str) -> str:
                    await both.wait()
                    ran.append(name)
                    return name

                names = await asyncio.gather(*(ctx.step(name, functools.partial(work, name)) for name in "ab"))
                await ctx.wait_for_signal("go")
                return names

            return [*asyncio.run(main()), ctx.step("c", lambda: "c")]

        ran: list[str] = []
        self.start(handler)
        self.assertEqual(self.result_after_signal(), ["a", "b", "c"])
        self.assertCountEqual(ran, ["a", "b"])

    def test_the_timers_of_a_handlers_own_loop_count(self) -> None:
        def handler(payload: Any, ctx: Context) -> None:
            async def main() -> None:
                await asyncio.wait_for(ctx.wait_for_signal("approve"), 3600)

            asyncio.run(main())

        self.start(handler)
        job = self.ended(self.client.enqueue("work").id)
        self.assertEqual((job.status, job.attempts), ("dead", 1))
        self.assertRegex(job.error or "", r"timer .*test_styles.py:\d+ .*`approve`")

    def test_an_async_handler_behind_a_decorator_runs_its_workflow(self) -> None:
        @hidden
        async def handler(order: Order, ctx: Context) -> Any:
            async def ship() -> int:
                ran.append("ship")
                return order.number

            shipped = await ctx.step("ship", ship)
            await ctx.wait_for_signal("go")
            return [shipped, ctx.step("mail", lambda: "sent")]

        ran: list[str] = []
        self.start(handler)
        self.assertEqual((self.result_after_signal(Order(7)), ran), ([7, "sent"], ["ship"]))

    def test_an_async_handler_behind_a_decorator_is_cancelled_with_its_job(self) -> None:
        @hidden
        async def handler(payload: Any) -> None:
            has_begun.set()
            try:
                await asyncio.Event().wait()
            except asyncio.CancelledError:
                was_cancelled.set()
                raise

        has_begun = threading.Event()
        was_cancelled = threading.Event()
        self.start(handler)
        id = self.client.enqueue("work", timeout="1h").id
        self.assertTrue(has_begun.wait(WAIT_TIMEOUT))
        self.client.cancel(id)
        self.assertTrue(was_cancelled.wait(WAIT_TIMEOUT))


class ThreadTest(DaemonTest):
    def test_a_job_from_a_thread_belongs_to_the_try_that_has_started_the_thread(self) -> None:
        async def handler(payload: str, ctx: Context) -> Any:
            def add() -> str:
                return ctx.enqueue("other", ctx.interrupted, tags={"of": ctx.job_id})

            def unless_first_try(id: str) -> str:
                if ctx.interrupted == 0:
                    raise Retry("busy")
                return id

            def blocking() -> str:
                with ThreadPoolExecutor(1) as pool:
                    return unless_first_try(pool.submit(add).result())

            async def in_executor() -> str:
                return unless_first_try(await asyncio.get_running_loop().run_in_executor(None, add))

            async def to_thread() -> str:
                return unless_first_try(await asyncio.to_thread(add))

            if payload == "blocking":
                ids.append(ctx.step("add", blocking))
            else:
                ids.append(await ctx.step("add", in_executor if payload == "executor" else to_thread))
            # This discards the jobs that belong to the attempt instead of the step.
            raise Fatal("the end")

        ids: list[str] = []
        self.start(handler)
        for kind in ("blocking", "executor", "to_thread"):
            with self.subTest(kind):
                job = self.ended(self.client.enqueue("work", kind).id)
                self.assertEqual(job.error, "the end")
                self.assertEqual(self.tagged(f"of={job.id}"), ids[-1:])
                self.assertEqual(self.client.get(ids[-1]).payload, 1)

"""Popular libraries inside steps. Their pools and timers must not hold up a job, or count as its own."""

import asyncio
from typing import Any

import aiohttp
import anyio
import httpx
from sqlalchemy import create_engine, text
from sqlalchemy.ext.asyncio import create_async_engine

from jobq import Context, RetryAfter, StepFailed

from .daemon import DaemonTest
from .postgres import postgres

BACKEND = text("SELECT pg_backend_pid()")


class LibraryTest(DaemonTest):
    def result(self, payload: object = None) -> Any:
        job = self.ended(self.client.enqueue("work", payload, max_attempts=1).id)
        self.assertEqual(job.status, "completed", job.error)
        return job.result

    def test_a_failure_has_the_status_of_an_http_error(self) -> None:
        async def handler(payload: Any, ctx: Context) -> list[object]:
            url = f"{self.daemon.url}/v1/missing"

            async def with_aiohttp() -> None:
                await session.get(url)

            async def with_httpx() -> None:
                httpx.get(url).raise_for_status()

            async with aiohttp.ClientSession(raise_for_status=True) as session:
                steps = [ctx.step("aiohttp", with_aiohttp), ctx.step("httpx", with_httpx)]
                errors = await asyncio.gather(*steps, return_exceptions=True)
            return [error.status for error in errors if isinstance(error, StepFailed)]

        self.start(handler)
        self.assertEqual(self.result(), [404, 404])

    def test_a_job_does_not_wait_for_the_http_pools_that_it_opens(self) -> None:
        clients: list[Any] = []

        async def handler(payload: Any, ctx: Context) -> None:
            async def call() -> None:
                clients.extend([aiohttp.ClientSession(), httpx.AsyncClient()])
                for client in clients:
                    await client.get(self.daemon.url.replace("127.0.0.1", "localhost"))

            if payload == "close":
                await asyncio.gather(clients[0].close(), clients[1].aclose())
            else:
                await ctx.step("call", call)
                await ctx.sleep("nap", "50ms")

        self.start(handler)
        self.result("open")
        self.result("close")

    def test_a_step_is_retried_inside_a_task_group_of_anyio(self) -> None:
        tries: list[str] = []

        async def work() -> None:
            tries.append("try")
            if len(tries) == 1:
                raise RetryAfter("busy", seconds=0.05)

        async def handler(payload: Any, ctx: Context) -> None:
            async with anyio.create_task_group() as group:
                group.start_soon(lambda: ctx.step("flaky", work, tries=2))

        self.start(handler)
        self.result()
        self.assertEqual(len(tries), 2)

    def test_async_jobs_share_a_pool_of_sqlalchemy(self) -> None:
        async def query() -> Any:
            async with engine.connect() as connection:
                return await connection.scalar(BACKEND)

        async def handler(payload: Any, ctx: Context) -> Any:
            if payload == "close":
                return await engine.dispose()
            if payload == "plain":
                return await query()
            # There are more steps than the pool has connections.
            steps = [ctx.step(f"query {number}", query) for number in range(20)]
            await asyncio.gather(ctx.sleep("nap", "1s"), *steps)
            return await ctx.step("last", query)

        with postgres() as url:
            self.start(handler)
            for driver in ("asyncpg", "psycopg"):
                engine = create_async_engine(url.replace("postgresql", f"postgresql+{driver}"))
                self.assertEqual(self.result("plain"), self.result("plain"))
                self.result("steps")
                self.result("close")

    def test_blocking_jobs_share_a_pool_of_sqlalchemy(self) -> None:
        def query() -> Any:
            with engine.connect() as connection:
                return connection.scalar(BACKEND)

        def handler(payload: Any, ctx: Context) -> Any:
            if payload == "plain":
                return query()
            ctx.step("first", query)
            ctx.sleep("nap", "50ms")
            return ctx.step("last", query)

        with postgres() as url:
            engine = create_engine(url.replace("postgresql", "postgresql+psycopg"))
            self.start(handler)
            self.assertEqual(self.result("plain"), self.result("steps"))
            engine.dispose()

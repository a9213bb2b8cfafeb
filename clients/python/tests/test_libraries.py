"""Popular libraries around steps and waits. Each handler must get the same answer after a suspension."""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

import aiohttp
import anyio
import httpx
import pydantic

from jobq_client import AsyncRunningJob

from .daemon import WAIT_TIMEOUT, DaemonTest, wait_until


class Order(pydantic.BaseModel):
    amount: int


class LibraryTest(DaemonTest):
    def replayed(self, decide: Callable[[AsyncRunningJob], Awaitable[Any]]) -> tuple[Any, Any]:
        """Returns what `decide` gives before and after a suspension."""
        answers = []

        async def handler(job: AsyncRunningJob) -> None:
            answers.append(await decide(job))
            await job.wait_for_signal("go")

        self.start(handler)
        id = self.client.enqueue("work").id
        wait_until("the job waits", lambda: bool(answers) and self.client.get(id).status == "pending")
        self.client.send_signal(id, "go")
        self.client.wait(id, timeout=WAIT_TIMEOUT)
        self.assertGreater(len(answers), 1)
        return answers[0], answers[-1]

    def replayed_error(self, work: Callable[[], object]) -> tuple[Any, Any]:
        async def decide(job: AsyncRunningJob) -> Exception | None:
            try:
                await job.step("call", lambda: asyncio.to_thread(work))
            except Exception as error:
                return error
            return None

        return self.replayed(decide)

    def test_pydantic_keeps_its_class_and_its_errors(self) -> None:
        original, replay = self.replayed_error(lambda: Order.model_validate({"amount": "free"}))
        self.assertIsInstance(replay, pydantic.ValidationError)
        self.assertEqual(replay.errors(), original.errors())

    def test_pydantic_raises_for_errors_that_were_too_large(self) -> None:
        _, replay = self.replayed_error(lambda: pydantic.TypeAdapter(list[int]).validate_python(["free"] * 300))
        self.assertIsInstance(replay, pydantic.ValidationError)
        self.assertIn("300 validation errors", str(replay))
        with self.assertRaisesRegex(LookupError, "wasn't stored"):
            replay.errors()

    def test_httpx_keeps_its_response_and_not_the_credentials_of_its_request(self) -> None:
        response = httpx.Response(429, headers={"Retry-After": "3"}, json={"errors": [{"code": "slow_down"}]})
        client = httpx.Client(transport=httpx.MockTransport(lambda _: response), headers={"Authorization": "hunter2"})
        _, replay = self.replayed_error(lambda: client.get("https://example.com/orders").raise_for_status())

        self.assertIsInstance(replay, httpx.HTTPStatusError)
        self.assertEqual((replay.response.status_code, replay.response.headers["RETRY-AFTER"]), (429, "3"))
        self.assertEqual(replay.response.json(), response.json())
        self.assertEqual(str(replay.request.url), "https://example.com/orders")
        with self.assertRaisesRegex(LookupError, "authorization` wasn't stored"):
            str(replay.request.headers["Authorization"])
        with self.assertRaisesRegex(LookupError, "`error.response.iter_lines` wasn't stored"):
            replay.response.iter_lines()

    def test_a_job_does_not_wait_for_the_pools_that_it_opens(self) -> None:
        clients: list[Any] = []

        async def handler(job: AsyncRunningJob) -> None:
            async def call() -> None:
                clients.extend([aiohttp.ClientSession(), httpx.AsyncClient()])
                for client in clients:
                    await client.get(self.daemon.url.replace("127.0.0.1", "localhost"))

            if job.payload == "close":
                await asyncio.gather(clients[0].close(), clients[1].aclose())
            else:
                await job.step("call", call)
                await job.sleep("nap", "1s")

        self.start(handler)
        for payload in ("open", "close"):
            self.assertEqual(self.ended(self.client.enqueue("work", payload, max_attempts=1).id).status, "completed")

    def test_an_anyio_timeout_ends_a_wait(self) -> None:
        async def decide(job: AsyncRunningJob) -> bool:
            with anyio.move_on_after(1.1) as scope:
                await job.wait_for_signal("approve")
            return scope.cancelled_caught

        self.assertEqual(self.replayed(decide), (True, True))

    def test_a_wait_in_an_anyio_task_group_suspends_the_job(self) -> None:
        async def handler(job: AsyncRunningJob) -> None:
            async with anyio.create_task_group() as group:
                group.start_soon(lambda: job.wait_for_signal("go"))

        self.start(handler)
        id = self.client.enqueue("work").id
        wait_until("an attempt has ended", lambda: bool(self.client.get(id).raw["attempts_log"]))
        self.client.send_signal(id, "go")
        job = self.client.wait(id, timeout=WAIT_TIMEOUT)
        self.assertEqual(self.client.get(job.id).raw["attempts_log"][0]["outcome"], "snoozed")

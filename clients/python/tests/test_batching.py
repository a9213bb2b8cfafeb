import asyncio
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from jobq_client import AsyncClient, BadRequest, ConnectionFailed, Enqueued, NotFound
from jobq_client.http.background import background

from .daemon import WAIT_TIMEOUT, DaemonTest, reserve_port
from .proxy import Proxy


@contextmanager
def simultaneously() -> Iterator[None]:
    """Blocks the clients' thread, so that it receives all calls of the block at once."""
    done = threading.Event()
    background()._thread.call(done.wait)
    try:
        yield
    finally:
        done.set()


class BatchingTest(DaemonTest):
    def setUp(self) -> None:
        self.proxy = Proxy(self.daemon.port)
        self.addCleanup(self.proxy.close)
        self.aio = AsyncClient(self.proxy.url, timeout=WAIT_TIMEOUT)
        self.tag = self._testMethodName[:40]

    def enqueue(self, calls: list[dict[str, Any]], cancel: int | None = None) -> list[Any]:
        """Returns the result or the exception of each call."""

        async def main() -> list[Any]:
            defaults: dict[str, Any] = {"type": "work", "tags": {"test": self.tag}}
            with simultaneously():
                tasks = [asyncio.create_task(self.aio.enqueue(**defaults | call)) for call in calls]
                await asyncio.sleep(0)
                if cancel is not None:
                    tasks[cancel].cancel()
                    await asyncio.wait([tasks[cancel]])
            return await asyncio.gather(*tasks, return_exceptions=True)

        return asyncio.run(main())

    def test_a_batch_whose_response_is_lost_gives_each_caller_its_own_job_once(self) -> None:
        self.proxy.lose("/v1/jobs/bulk", "request", "response")
        results = self.enqueue([{"payload": n} for n in range(20)])
        self.assertTrue(self.proxy.has_lost_all())
        self.assertEqual([self.client.get(job.id).payload for job in results], list(range(20)))
        self.assertEqual(len(self.tagged(f"test={self.tag}")), 20)

    def test_a_bad_job_fails_only_its_own_call(self) -> None:
        self.proxy.lose("/v1/jobs/bulk", "response")
        results = self.enqueue([{}, {"max_attempts": 0}, {"type": "unknown"}, {}])
        self.assertEqual([type(result) for result in results], [Enqueued, BadRequest, NotFound, Enqueued])
        self.assertFalse(results[1].may_have_been_added)
        self.assertEqual(len(self.tagged(f"test={self.tag}")), 2)

    def test_cancelling_a_call_withdraws_only_its_job(self) -> None:
        first, _, last = self.enqueue([{}, {}, {}], cancel=1)
        self.assertCountEqual(self.tagged(f"test={self.tag}"), [first.id, last.id])

    def test_an_error_says_whether_the_job_may_have_been_added(self) -> None:
        with reserve_port() as port:
            self.aio = AsyncClient(f"http://127.0.0.1:{port.getsockname()[1]}", timeout="1s")
            refused = self.enqueue([{}] * 3000)
            port.listen()
            unanswered = self.enqueue([{}, {}])
        self.assertEqual({(type(error), error.may_have_been_added) for error in refused}, {(ConnectionFailed, False)})
        self.assertEqual([error.may_have_been_added for error in unanswered], [True, True])
        self.assertIn("may have been added", str(unanswered[0]))

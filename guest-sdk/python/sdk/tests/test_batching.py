import asyncio
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from jobq import AsyncClient, ConnectionFailed
from jobq.client.http.background import background

from .daemon import WAIT_TIMEOUT, DaemonTest
from .support.ports import reserve_port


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
        self.aio = AsyncClient(self.daemon.url, timeout=WAIT_TIMEOUT)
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

"""A context for tests, which runs a handler without a daemon."""

import asyncio
import json
import socket
from collections.abc import Awaitable, Callable, Iterable
from datetime import UTC, datetime
from typing import Any
from unittest import mock

from ..handler.context import Context
from ..handler.function import Handler, encode_result, is_pending
from ..handler.host import Details
from ..http import Response
from ..values.encoding import to_json
from ..workflow.loop_watch import watch_new_loops
from .clients import RecordedJob
from .host import Ended, FakeHost
from .responses import Send, in_order
from .steps import FakeSteps

NOON = datetime(2026, 1, 1, 12, tzinfo=UTC)


class FakeContext(Context):
    """A fake attempt that returns preset values and records the calls that it receives.

    `http` supplies responses for `ctx.http`: `replay("requests.json")`, a list of responses, or a function. It doesn't
    intercept libraries such as requests and httpx. Within `run`, their connections fail unless `network` is true.

    Steps follow the host's rules, but the backoff is zero: a step that raises is tried again at once, unless it raises
    `RetryAfter` or `Snooze`.
    """

    def __init__(
        self,
        *,
        job_id: str = "0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10",
        job_type: str = "test",
        attempt: int = 1,
        max_attempts: int = 3,
        remaining: float = 30.0,
        cancelled: bool = False,
        now: datetime = NOON,
        enqueued_at: datetime = NOON,
        scheduled_at: datetime = NOON,
        timeout: float = 30.0,
        memory_limit: int = 128 << 20,
        fuel_limit: int | None = None,
        traceparent: str | None = None,
        steps: FakeSteps | None = None,
        http: Send | Iterable[Response] = (),
        network: bool = False,
    ) -> None:
        self.steps = steps or FakeSteps()
        details = Details(enqueued_at, scheduled_at, now, timeout, memory_limit, fuel_limit, traceparent)
        send = http if callable(http) else in_order(http)
        self._fake = FakeHost(self.steps, max_attempts, details, remaining, cancelled, send)
        super().__init__(job_id, job_type, attempt, max_attempts, self._fake)
        self.requests = self._fake.requests
        """The requests of `ctx.http`."""
        self.shown = self._fake.shown
        """The calls of `progress`."""
        self._may_connect = network

    def run(self, handle: Callable[[Any, Context], Any] | Callable[[Any], Any], payload: Any) -> Any:
        """Calls a handler as the sandbox and a worker do, and returns its result. Both go through JSON.

        Raises what the handler raises. It also raises Snooze if the handler has to sleep or wait, Retry if it has left
        its history, and Fatal if the payload or the result is invalid, or if the handler breaks another rule.
        """
        handler = Handler(handle)
        text = to_json(payload, "payload")
        watch_new_loops()
        try:
            with mock.patch.object(socket.socket, "connect", self._guard(socket.socket.connect)):
                return self._call(handler, text)
        except BaseException:
            error = self._workflow.error or self._fake.ended
            if error is None:
                raise
        raise error.answer if isinstance(error, Ended) else error

    @property
    def follow_ups(self) -> list[RecordedJob]:
        """The jobs of finished steps and, unless the host has ended the attempt, those enqueued outside steps."""
        fake = self._fake
        kept = fake.committed if fake.ended else fake.committed + fake.uncommitted[None]
        return [job for job in fake.enqueued if job.id in kept]

    def _call(self, handler: Handler, payload: str) -> Any:
        result = handler.call(payload, self)
        if is_pending(result):
            result = asyncio.run(self._await_handler(result))
        text = encode_result(result, self)
        self._fake.check_history(parent=None)
        return json.loads(text)

    async def _await_handler(self, pending: Awaitable[object]) -> object:
        asyncio.get_running_loop().set_exception_handler(_report_unless_ended)
        return await self._workflow.run(lambda: pending)

    def _guard(self, connect: Callable[[socket.socket, Any], None]) -> Callable[[socket.socket, Any], None]:
        def guarded(connection: socket.socket, address: Any) -> None:
            # Recording sends real requests.
            if not self._may_connect and not self._fake.is_sending:
                raise RuntimeError(
                    f"a test tried to connect to {address}; mock the library, for example with responses or respx, "
                    "or allow real requests with FakeContext(network=True)"
                )
            connect(connection, address)

        return guarded


def _report_unless_ended(loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
    """The end of an attempt unwinds all waiting tasks, and the handler doesn't await them all."""
    if not isinstance(context.get("exception"), Ended):
        loop.default_exception_handler(context)

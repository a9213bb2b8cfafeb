"""A fake host for tests that run natively."""

import asyncio
import inspect
import json
import os
import pathlib
import socket
import urllib.error
import urllib.request
from collections.abc import Callable, Iterable
from datetime import datetime, timezone
from typing import Any
from unittest import mock

from . import http
from .context import Context
from .encoding import to_json
from .fake_host import Crash as Crash
from .fake_host import Ended as Ended
from .fake_host import FakeHost
from .fake_steps import FakeSteps
from .follow_up import FollowUp
from .http import Request, Response
from .signature import takes_context
from .workflow.loop_watch import watch_loop

NOON = datetime(2026, 1, 1, 12, tzinfo=timezone.utc)

# What sends the requests of a handler in a test.
Send = Callable[[Request], Response]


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
        steps: FakeSteps | None = None,
        http: Send | Iterable[Response] = (),
        network: bool = False,
    ) -> None:
        self.steps = steps or FakeSteps()
        self._host = FakeHost(self.steps, max_attempts, lambda: self.now.timestamp())
        super().__init__(job_id, job_type, attempt, max_attempts, self._host)
        self.remaining = remaining
        self.cancelled = cancelled
        self.now = now
        # What the handler did.
        self.requests: list[Request] = []
        self.shown: list[tuple[float, str]] = []

        self._enqueued_at, self._scheduled_at = enqueued_at, scheduled_at
        self._timeout, self._memory_limit, self._fuel_limit = timeout, memory_limit, fuel_limit
        self._answer: Send = http if callable(http) else in_order(http)
        self._may_connect = network

    def run(self, handle: Callable[[Any, Context], Any] | Callable[[Any], Any], payload: Any) -> Any:
        """Calls a handler, which may be async, and returns its result.

        Raises Snooze if it has to sleep or wait, Retry if it has left its history, and Fatal if it breaks another rule.
        """
        arguments = (payload, self) if takes_context(handle) else (payload,)
        try:
            with (
                mock.patch.object(socket.socket, "connect", self._guard(socket.socket.connect)),
                mock.patch.object(asyncio.BaseEventLoop, "__init__", _prepare_loop),
            ):
                return self._call(handle, arguments)
        except BaseException:
            error = self._workflow.error or self._host.ended
            if error is None:
                raise
        raise error.answer if isinstance(error, Ended) else error

    def _call(self, handle: Callable[..., Any], arguments: tuple[Any, ...]) -> Any:
        with self._workflow.watching():
            result = handle(*arguments)
        if inspect.iscoroutine(result):
            handling = result
            result = asyncio.run(self._workflow.run(lambda: handling))
        else:
            self._workflow.check_return()
        self._host.check_history(parent=None)
        return result

    @property
    def follow_ups(self) -> list[FollowUp]:
        """The jobs of finished steps and, unless the host has ended the attempt, those enqueued outside steps."""
        return [self._host.enqueued[id] for id in self.follow_up_ids]

    @property
    def follow_up_ids(self) -> list[str]:
        """The ids of `follow_ups`, in the same order."""
        host = self._host
        kept = host.committed if host.ended else host.committed + host.uncommitted[None]
        return [id for id in host.enqueued if id in kept]

    @property
    def enqueued_at(self) -> datetime:
        return self._enqueued_at

    @property
    def scheduled_at(self) -> datetime:
        return self._scheduled_at

    @property
    def started_at(self) -> datetime:
        return self.now

    @property
    def timeout(self) -> float:
        return self._timeout

    @property
    def memory_limit(self) -> int:
        return self._memory_limit

    @property
    def fuel_limit(self) -> int | None:
        return self._fuel_limit

    def remaining_seconds(self) -> float:
        return self.remaining

    def is_cancelled(self) -> bool:
        return self.cancelled

    def progress(self, percent: float, message: str = "") -> None:
        self._host.raise_if_ended()
        self.shown.append((percent, message))

    def _guard(self, connect: Callable[[socket.socket, Any], None]) -> Callable[[socket.socket, Any], None]:
        def guarded(connection: socket.socket, address: Any) -> None:
            if not self._may_connect:
                raise RuntimeError(
                    f"a test tried to connect to {address}; mock the library, for example with responses or respx, "
                    "or allow real requests with FakeContext(network=True)"
                )
            connect(connection, address)

        return guarded

    def _now(self) -> datetime:
        return self.now

    def _enqueue(self, step: str | None, job: FollowUp) -> str:
        return self._host.enqueue(step, job)

    def _send(self, request: Request) -> Response:
        self._host.raise_if_ended()
        self.requests.append(request)
        # Recording sends real requests.
        with mock.patch.object(self, "_may_connect", True):
            response = self._answer(request)
        response.url = response.url or request.url
        return response


def response(status_code: int = 200, *, json: Any = None, text: str = "", headers: dict[str, str] | None = None) -> Response:
    """A response with a JSON value or text."""
    items = dict(headers or {})
    if json is None:
        return Response(status_code, items.items(), text.encode())
    items.setdefault("content-type", "application/json")
    return Response(status_code, items.items(), to_json(json, "the body").encode())


def in_order(responses: Iterable[Response]) -> Send:
    """Returns these responses in order."""
    left = iter(responses)

    def send(request: Request) -> Response:
        for each in left:
            return each
        raise AssertionError(f"no response is left for {request.method} {request.url}")

    return send


def replay(path: str | os.PathLike[str]) -> Send:
    """Replays responses from a file, matching requests by method, URL and, if recorded, body.

    The file is a list of {"method", "url", "json" or "body", "response": {"status", "headers", "json" or "body"}}. Each entry
    is used once. With JOBQ_RECORD=1 in the environment, real requests are sent, and the file is written.
    Request headers aren't recorded, because they may contain secrets.
    """
    file = pathlib.Path(path)
    if os.environ.get("JOBQ_RECORD") == "1":
        return _record(file)
    left: list[dict[str, Any]] = json.loads(file.read_text())

    def send(request: Request) -> Response:
        for entry in left:
            if (entry["method"], entry["url"]) == (request.method, request.url) and _same_body(entry, request):
                left.remove(entry)
                return _response(entry["response"])
        rest = "".join(f"\n  {entry['method']} {entry['url']}" for entry in left)
        raise AssertionError(f"{file} has no response for {request.method} {request.url}; remaining:{rest}")

    return send


def _same_body(entry: dict[str, Any], request: Request) -> bool:
    if "json" in entry:
        return bool(request.body) and request.json() == entry["json"]
    return "body" not in entry or (request.body or b"").decode(errors="replace") == entry["body"]


def _response(entry: dict[str, Any]) -> Response:
    headers = [(name, each) for name, value in entry.get("headers", {}).items() for each in ([value] if isinstance(value, str) else value)]
    body = json.dumps(entry["json"]) if "json" in entry else entry.get("body", "")
    return Response(entry.get("status", 200), headers, body.encode())


def _record(file: pathlib.Path) -> Send:
    entries: list[dict[str, Any]] = []

    def send(request: Request) -> Response:
        answer = _really_send(request)
        entries.append({"method": request.method, "url": request.url, **_body(request.body)})
        kept = {name: value for name, value in answer.headers.items() if name in ("content-type", "date", "retry-after", "location")}
        entries[-1]["response"] = {"status": answer.status_code, "headers": kept, **_body(answer.content)}
        file.write_text(json.dumps(entries, indent=2, ensure_ascii=False) + "\n")
        return answer

    return send


def _body(body: bytes | None) -> dict[str, Any]:
    if not body:
        return {}
    try:
        return {"json": json.loads(body)}
    except ValueError:
        return {"body": body.decode(errors="replace")}


def _really_send(request: Request) -> Response:
    asked = urllib.request.Request(request.url, request.body, dict(request.headers), method=request.method)
    try:
        answer = urllib.request.urlopen(asked, timeout=request.timeout)
    except urllib.error.HTTPError as error:
        answer = error
    except OSError as error:
        raise http.ConnectError(request.label, f": failed to connect: {error}") from None
    with answer:
        return Response(answer.status, answer.headers.items(), answer.read(), answer.url)


def _prepare_loop(loop: asyncio.BaseEventLoop, initialize: Any = asyncio.BaseEventLoop.__init__) -> None:
    """Like the engine, watches every event loop from the start, including one that a handler runs itself."""
    initialize(loop)
    watch_loop(loop)
    loop.set_exception_handler(_report_unless_ended)


def _report_unless_ended(loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
    """The end of an attempt unwinds all waiting tasks, and the handler doesn't await them all."""
    if not isinstance(context.get("exception"), Ended):
        loop.default_exception_handler(context)

"""Tells the daemon about attempts: their leases, logs, progress, steps and outcomes."""

import asyncio
import logging
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, TypeVar

import msgspec

from ..client.http.backoff import delays
from ..client.http.batcher import MAX_ITEM_BYTES, Batcher
from ..client.http.transport import LARGE_BODY, Transport, json_as, no_content
from ..errors import ApiError, ConnectionFailed, DatabaseLocked, JobqError, LeaseLost, TooLarge
from ..handler.answers import Fatal
from .attempt import MAX_LOG_CHARS, Attempt, CancelReason
from .redaction import redact_request
from .report import Report, answered, without_result
from .secrets import Secrets

T = TypeVar("T")

log = logging.getLogger("jobq")

# The most leases in one renewal.
MAX_RENEWED = 1000

# How often the connection may break while a large body is sent before its size is blamed.
MAX_BROKEN_UPLOADS = 5

# Seconds for which a request that a handler may be waiting for waits for SQLite's write lock. This is shorter than the
# busy timeout that the manual recommends, so that other writers outlast a handler that is blocked by its own lock.
LOCK_TIMEOUT = 5

# The requests that end an attempt. They wait for the lock without a limit, because the handler has already ended.
_OUTCOMES = ("complete", "fail", "requeue", "snooze", "step/abort")


@dataclass
class _Ended:
    lease: str
    reason: CancelReason


@dataclass
class _Renewed:
    ended: list[_Ended]


@dataclass
class _Completed:
    errors: list[dict[str, Any] | None]


_parse_renewed = json_as(_Renewed)
_parse_completed = json_as(_Completed)


def is_transient(error: JobqError) -> bool:
    """Whether a worker should try again. An error page of a proxy says nothing about the request, except for 413."""
    if not isinstance(error, ApiError):
        return True
    return error.status >= 500 or error.status in (408, 429) or not (error.code or isinstance(error, TooLarge))


class Reporter:
    def __init__(self, transport: Transport, is_stopping: Callable[[], bool], secrets: Secrets) -> None:
        self.secrets = secrets
        self.is_stopping = is_stopping
        """Returns whether the worker is stopping."""
        self._transport = transport
        self._completions = Batcher(self._complete_batch)
        # The loop holds its tasks only weakly.
        self._finishing: set[asyncio.Task[Any]] = set()

    def body(self, attempt: Attempt, fields: Mapping[str, object]) -> bytes:
        """Encodes a request about an attempt. Every such request passes through here, so that none has a secret."""
        return msgspec.json.encode({"lease": attempt.job.lease, **redact_request(self.secrets, fields)})

    async def renew(self, attempts: Sequence[Attempt], timeout: float) -> None:
        """Renews the leases, and cancels the attempts whose lease is over."""
        for start in range(0, len(attempts), MAX_RENEWED):
            by_lease = {attempt.job.lease: attempt for attempt in attempts[start : start + MAX_RENEWED]}
            body = msgspec.json.encode({"leases": list(by_lease)})
            renewed = await self._transport.send("POST", "/v1/work/renew", body, _parse_renewed, timeout=timeout)
            for ended in renewed.ended:
                by_lease[ended.lease].cancel(ended.reason)

    async def send_updates(self, attempt: Attempt) -> None:
        """Like `flush_updates`, but waits for the write lock until the attempt is over. Never raises."""
        while True:
            try:
                return await self.flush_updates(attempt)
            except DatabaseLocked as error:
                if _is_over(attempt):
                    return
                log.warning("%s: sending the log or progress failed, retrying: %s", attempt, error)

    async def flush_updates(self, attempt: Attempt) -> None:
        """Sends the log lines and the progress that haven't been sent yet. After `DatabaseLocked`, keeps the rest."""
        async with attempt.sending:
            lines = [attempt.lines.popleft() for _ in range(len(attempt.lines))]
            progress = attempt.progress
            try:
                while lines:
                    count = _lines_per_request(lines)
                    await self._update(attempt, "log", {"lines": lines[:count]})
                    del lines[:count]
                if progress and progress is not attempt.sent_progress:
                    await self._update(attempt, "progress", {"percent": progress.percent, "message": progress.message})
            except DatabaseLocked:
                attempt.lines.extendleft(reversed(lines))
                raise
            except LeaseLost:
                pass  # The next renewal says why.
            except JobqError as error:
                log.warning("the log or progress of %s was refused: %s", attempt, error)
            attempt.sent_progress = progress

    async def report(self, attempt: Attempt, report: Report) -> None:
        """Reports the outcome, however long that takes. If the result is refused, fails the job instead."""
        if attempt.has_updates() or attempt.sending.locked():
            await self.send_updates(attempt)
        body = self.body(attempt, report.fields)
        if report.action == "complete" and "enqueue" not in report.fields and len(body) <= MAX_ITEM_BYTES:
            is_recorded: asyncio.Future[bool] = asyncio.get_running_loop().create_future()
            self._completions.add((body, is_recorded), len(body))
            if await is_recorded:
                return
        try:
            await self.post(attempt, report.action, body, no_content)
        except JobqError as error:
            if isinstance(error, TooLarge) and "result" in report.fields:
                return await self.report(attempt, without_result(report, "it is too large to send"))
            log.warning("the outcome of %s wasn't recorded: %s", attempt, error)
            if report.action == "complete" and not isinstance(error, LeaseLost) and not is_transient(error):
                # Another attempt would repeat the work, and be refused in the same way.
                await self.report(attempt, answered(Fatal(f"the result was refused: {error}")))

    async def post_step(self, attempt: Attempt, action: str, body: bytes, parse: Callable[[bytes | None], T]) -> T:
        """Like `post`, but raises `LeaseLost` if the attempt is over by the time of the response, or because of it."""
        try:
            if action == "finish":
                answer = await self._finish_step(attempt, body, parse)
            else:
                _raise_if_cancelled(attempt)
                answer = await self.post(attempt, f"step/{action}", body, parse)
        except LeaseLost as error:
            if error.code == "step_refused":
                log.warning("%s was stopped: %s", attempt, error)
            attempt.cancel("refused" if error.code == "step_refused" else "lost")
            raise
        _raise_if_cancelled(attempt)
        return answer

    async def _finish_step(self, attempt: Attempt, body: bytes, parse: Callable[[bytes | None], T]) -> T:
        """Sends a step's value, even after the timeout, because the daemon still accepts it after a database outage."""
        request = asyncio.create_task(self.post(attempt, "step/finish", body, parse))
        self._finishing.add(request)
        request.add_done_callback(self._forget_finish)
        is_over = asyncio.create_task(attempt.is_over.wait())
        try:
            await asyncio.wait([request, is_over], return_when=asyncio.FIRST_COMPLETED)
        finally:
            is_over.cancel()
        _raise_if_cancelled(attempt)
        return request.result()

    def _forget_finish(self, request: asyncio.Task[Any]) -> None:
        self._finishing.remove(request)
        if not request.cancelled():
            # Nobody asks for the error of a request that has outlived its handler.
            request.exception()

    async def post(self, attempt: Attempt, action: str, body: bytes, parse: Callable[[bytes | None], T]) -> T:
        """Repeats a request about an attempt until the daemon responds or the lease is over."""
        path = f"/v1/work/{action}"
        timeout = self._transport.endpoint.timeout
        if action not in _OUTCOMES:
            path += f"?lock_timeout={LOCK_TIMEOUT}s"
            timeout += LOCK_TIMEOUT
        backoff = delays(max_delay=2)
        broken_uploads = 0
        while True:
            try:
                return await self._transport.send("POST", path, body, parse, timeout=timeout)
            except DatabaseLocked:
                raise
            except JobqError as error:
                outlives_attempt = action == "step/finish" and attempt.cancel_reason == "timed_out"
                if not is_transient(error) or (_is_over(attempt) and not outlives_attempt):
                    raise
                if isinstance(error, ApiError) and error.code == "disk_full":
                    attempt.restart_timeout()
                broken_uploads += len(body) > LARGE_BODY and _is_broken_connection(error)
                if broken_uploads == MAX_BROKEN_UPLOADS:
                    detail = f"the connection broke {broken_uploads} times while sending {len(body)} bytes"
                    hint = "store large data elsewhere, or raise the body size limit of the proxy"
                    raise TooLarge(413, {"detail": detail, "hint": hint}) from error
                log.warning("%s: `%s` failed, retrying: %s", attempt, action, error)
            await asyncio.sleep(next(backoff))

    async def _update(self, attempt: Attempt, action: str, fields: dict[str, object]) -> None:
        await self.post(attempt, action, self.body(attempt, fields), no_content)

    async def _complete_batch(self, items: list[tuple[bytes, asyncio.Future[bool]]]) -> None:
        """Tells each item whether it was recorded. Reports can be repeated, so the others are then sent alone."""
        body = b'{"completions":[%s]}' % b",".join(item for item, _ in items)
        try:
            response = await self._transport.send("POST", "/v1/work/complete/batch", body, _parse_completed)
            recorded = [_has_ended_attempt(error) for _, error in zip(items, response.errors, strict=True)]
        except (JobqError, ValueError):
            recorded = [False] * len(items)
        for (_, future), is_recorded in zip(items, recorded, strict=True):
            if not future.cancelled():
                future.set_result(is_recorded)


def _has_ended_attempt(error: dict[str, Any] | None) -> bool:
    """Whether the attempt has ended. The daemon ends it itself if a completion breaks a rule for workflows."""
    if error is None:
        return True
    if error.get("code") != "step_refused":
        return False
    log.warning("a job's result was refused: %s", error.get("detail"))
    return True


def _is_over(attempt: Attempt) -> bool:
    """Whether nothing is left to report. A stopping worker must still hand the job back, and an abort must be sent."""
    return attempt.cancel_reason not in (None, "stopping") and not attempt.is_aborted


def _raise_if_cancelled(attempt: Attempt) -> None:
    if attempt.cancel_reason:
        raise LeaseLost(409, {"code": "lease_lost", "detail": f"the attempt is over: {attempt.cancel_reason}"})


def _is_broken_connection(error: JobqError) -> bool:
    """Unlike a daemon that is down or slow, this may be how a proxy refuses a large body."""
    return (
        type(error) is ConnectionFailed
        and error.outcome_unknown
        and not isinstance(error.__cause__, asyncio.TimeoutError)
    )


def _lines_per_request(lines: list[dict[str, str]]) -> int:
    characters = 0
    for count, line in enumerate(lines, 1):
        characters += len(line["message"])
        if characters >= MAX_LOG_CHARS:
            return count
    return len(lines)

"""The worker's control loop. No handler runs on its event loop, so no handler can block it."""

import asyncio
import logging
import math
import os
import sys
import time
import traceback
from collections.abc import Callable, Coroutine, Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, NoReturn

from ..client.http.transport import Endpoint, Transport, new_session
from ..client.threads import LoopThread
from ..errors import JobqError
from ..handler.function import Handler
from . import watchdog
from .attempt import Attempt, Claimed
from .claimer import Claimer
from .report import Report, aborted, interrupted
from .reporter import Reporter
from .runner import Runner
from .secrets import Secrets

log = logging.getLogger("jobq")

# Seconds between rounds of housekeeping.
TICK = 0.5

# Seconds that a stopping worker waits for an interrupted claim to return.
CLAIM_DRAIN_TIMEOUT = 2.0


@dataclass(frozen=True)
class Settings:
    endpoint: Endpoint
    name: str
    concurrency: int
    grace: float
    cancel_grace: float
    secrets: Secrets


class Supervisor:
    """Runs on the `io` loop."""

    def __init__(
        self,
        settings: Settings,
        handlers: Mapping[str, Handler],
        io: LoopThread,
        handler_loop: asyncio.AbstractEventLoop | None,
    ) -> None:
        self._settings = settings
        self._session = new_session()
        self._reporter = Reporter(Transport(settings.endpoint, self._session), self._is_stopping, settings.secrets)
        self._claimer = Claimer(settings.endpoint, settings.name, handlers)
        # Up to `concurrency` handlers that were suspended can be unwinding without holding a slot.
        self._runner = Runner(handlers, 2 * settings.concurrency, self._reporter, io, handler_loop, self._on_end)
        # The attempts whose handler hasn't ended, each with the timer for its timeout.
        self._running: dict[Attempt, asyncio.TimerHandle] = {}
        # The attempts whose handler has ended, but whose report the daemon hasn't acknowledged.
        self._reporting: set[Attempt] = set()
        # The running attempts that were suspended.
        self._suspended: set[Attempt] = set()
        self._hung: set[Attempt] = set()
        self._tasks: set[asyncio.Task[None]] = set()
        self._waiters: list[tuple[Callable[[], object], asyncio.Future[None]]] = []
        self._watchdog_limit = math.inf
        self._stop_requests = 0
        self._error: BaseException | None = None

    async def run(self) -> None:
        """Works until it is stopped. Doesn't return if a handler hangs."""
        claiming = self._spawn(self._claim())
        self._spawn(self._renew())
        self._spawn(self._housekeep())
        try:
            await self._until(self._is_stopping)
            log.info("%s is stopping", self._settings.name)
            await self._stop_claiming(claiming)
            await self._drain()
            if self._hung:
                _exit_process()
        finally:
            for task in self._tasks:
                task.cancel()
            watchdog.set_limit(self, math.inf)
            self._runner.close()
            await self._claimer.close()
            await self._session.close()
        if self._error:
            raise self._error

    def stop(self) -> None:
        """Begins a graceful shutdown. A second call ends the grace period."""
        self._stop_requests += 1
        self._notify()

    def _is_stopping(self) -> bool:
        return bool(self._stop_requests or self._hung or self._error)

    def _free_slots(self) -> int:
        """A slot is free as soon as its handler ends or is suspended.

        The exceptions are if `concurrency` reports are outstanding, or as many suspended handlers are still running.
        """
        concurrency = self._settings.concurrency
        in_use = len(self._running) - min(len(self._suspended), concurrency)
        return concurrency - in_use - max(0, len(self._reporting) - concurrency)

    async def _claim(self) -> None:
        while True:
            await self._until(lambda: self._free_slots() > 0 or self._is_stopping())
            if self._is_stopping():
                return
            for job in await self._claimer.claim(self._free_slots()):
                self._start(job)

    def _start(self, job: Claimed) -> None:
        attempt = Attempt(job, self._on_suspended, self._on_aborted)
        timer = asyncio.get_running_loop().call_later(job.timeout_ms / 1000, attempt.cancel, "timed_out")
        self._running[attempt] = timer
        if self._hang_limit(attempt) < self._watchdog_limit:
            self._arm_watchdog()
        self._runner.start(attempt)

    def _on_suspended(self, attempt: Attempt) -> None:
        if attempt in self._running:
            self._suspended.add(attempt)
            self._notify()

    def _on_aborted(self, attempt: Attempt, error: str) -> None:
        log.warning("%s is dead: %s", attempt, error)
        self._report(attempt, aborted(error))

    def _on_end(self, attempt: Attempt, report: Report) -> None:
        self._running.pop(attempt).cancel()
        self._suspended.discard(attempt)
        if attempt.cancel_reason:
            log.info("%s has ended: %s", attempt, attempt.cancel_reason)
        else:
            self._report(attempt, report)
        self._notify()

    def _report(self, attempt: Attempt, report: Report) -> None:
        async def send() -> None:
            try:
                await self._reporter.report(attempt, report)
            finally:
                self._reporting.discard(attempt)

        self._reporting.add(attempt)
        self._spawn(send())

    async def _renew(self) -> None:
        renewed_at = time.monotonic()
        while True:
            held = [attempt for attempt in (*self._running, *self._reporting) if not attempt.cancel_reason]
            period = min((attempt.job.lease_ms / 3000 for attempt in held), default=math.inf)
            now = time.monotonic()
            if not held:
                renewed_at = now
            elif now >= renewed_at + period:
                try:
                    await self._reporter.renew(held, timeout=max(1.0, period))
                    renewed_at = now
                except JobqError as error:
                    log.warning("renewing leases failed, retrying: %s", error)
            await asyncio.sleep(min(TICK, period / 4))

    async def _housekeep(self) -> None:
        while True:
            await asyncio.sleep(TICK)
            now = time.monotonic()
            for attempt in self._running:
                if now >= self._hang_limit(attempt) and attempt not in self._hung:
                    self._on_hang(attempt)
                if attempt.has_updates() and not attempt.cancel_reason and not attempt.sending.locked():
                    self._spawn(self._reporter.send_updates(attempt))
            self._arm_watchdog()

    def _hang_limit(self, attempt: Attempt) -> float:
        return attempt.deadline + self._settings.cancel_grace

    def _arm_watchdog(self) -> None:
        self._watchdog_limit = min(map(self._hang_limit, self._running), default=math.inf)
        watchdog.set_limit(self, self._watchdog_limit)

    def _on_hang(self, attempt: Attempt) -> None:
        frame = sys._current_frames().get(attempt.thread or 0)
        stack = "\nIts thread is at:\n" + "".join(traceback.format_stack(frame)).rstrip() if frame else ""
        message = "%s has hung: it is still running %g s after its attempt ended. Exiting for a restart.%s"
        log.critical(message, attempt, self._settings.cancel_grace, stack)
        self._hung.add(attempt)
        self._notify()

    async def _stop_claiming(self, claiming: asyncio.Task[None]) -> None:
        deadline = time.monotonic() + CLAIM_DRAIN_TIMEOUT
        while not claiming.done() and time.monotonic() < deadline:
            # Repeatedly, because the claim may still have been connecting.
            self._claimer.interrupt()
            await asyncio.wait([claiming], timeout=0.1)
        claiming.cancel()

    async def _drain(self) -> None:
        """Lets running jobs finish within the grace period, and hands back those that don't."""

        def unfinished() -> list[Attempt]:
            return [attempt for attempt in self._running if not attempt.cancel_reason]

        def is_forced() -> bool:
            return self._stop_requests > 1

        await self._until(lambda: is_forced() or not (unfinished() or self._reporting), self._settings.grace)
        for attempt in unfinished():
            log.warning("%s hasn't finished, and is handed back", attempt)
            attempt.cancel("stopping")
            self._report(attempt, interrupted())
        await self._until(lambda: not self._reporting, max(1.0, self._settings.endpoint.timeout))
        # Async handlers were cancelled, and may be cleaning up.
        await self._until(
            lambda: is_forced() or not any(attempt.interrupt for attempt in self._running.keys() - self._hung),
            self._settings.cancel_grace,
        )

    def _spawn(self, coroutine: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """Starts a task. If it fails, the worker stops and raises its error."""

        def on_done(task: asyncio.Task[None]) -> None:
            self._tasks.discard(task)
            if not task.cancelled():
                self._error = self._error or task.exception()
            self._notify()

        task = asyncio.create_task(coroutine)
        self._tasks.add(task)
        task.add_done_callback(on_done)
        return task

    async def _until(self, condition: Callable[[], object], timeout: float | None = None) -> None:
        """Waits until a `_notify` finds the condition true, or for `timeout` seconds."""
        if not condition():
            waiter = condition, asyncio.get_running_loop().create_future()
            self._waiters.append(waiter)
            try:
                await asyncio.wait([waiter[1]], timeout=timeout)
            finally:
                self._waiters.remove(waiter)

    def _notify(self) -> None:
        for condition, future in self._waiters:
            if not future.done() and condition():
                future.set_result(None)


def _exit_process() -> NoReturn:
    """Skips the interpreter's shutdown, which would wait for the non-daemon threads of the hung handler."""
    for flush in (logging.shutdown, sys.stdout.flush, sys.stderr.flush):
        with suppress(Exception):
            flush()
    os._exit(1)

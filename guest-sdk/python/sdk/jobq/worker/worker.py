"""Runs jobs with your application's functions."""

import asyncio
import logging
import os
import signal
import socket
import threading
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import Future, wait
from contextlib import contextmanager
from typing import TypeVar

from ..client.clients import AsyncClient, BaseClient, Client
from ..client.threads import LoopThread
from ..handler.answers import Fatal
from ..handler.function import Handler
from ..values.duration import Duration, seconds
from . import job_log
from .redaction import LogFilter
from .secrets import Secrets
from .supervisor import Settings, Supervisor

H = TypeVar("H", bound=Callable[..., object])

log = logging.getLogger("jobq")

# The longest that a signal can go unnoticed, in seconds.
SIGNAL_POLL_INTERVAL = 0.2


class Worker:
    """Claims jobs and runs up to `concurrency` at once: `def` handlers in threads, `async def` handlers as tasks.

    When the worker is stopped, running jobs get `grace` to finish. The rest are requeued.

    What a handler writes with `logging` also goes to its job's log. Unless the application has configured `logging`
    by the time that the worker starts, the worker calls `basicConfig` with the level INFO.

    `secrets` has values by name. They are redacted from logs and errors, and a result that contains one is withheld.

    A handler is cancelled when its job times out or loses its lease. If it is still running `cancel_grace` later, the
    worker stops as above and then **ends the process** with status 1, so run it under a supervisor that restarts it.
    """

    def __init__(
        self,
        client: Client | AsyncClient,
        *,
        concurrency: int = 8,
        name: str | None = None,
        grace: Duration = 30,
        cancel_grace: Duration = 10,
        secrets: Mapping[str, str] | None = None,
    ) -> None:
        if not isinstance(client, BaseClient):
            raise TypeError(f"the client is {client!r}: expected a Client or an AsyncClient")
        if not isinstance(concurrency, int) or not 1 <= concurrency <= 1000:
            raise ValueError(f"concurrency is {concurrency!r}: expected an integer from 1 to 1000")
        secrets = {} if secrets is None else secrets
        if not isinstance(secrets, Mapping) or not all(isinstance(value, str) for value in secrets.values()):
            raise TypeError("secrets is invalid: expected a mapping from names to strings")
        self.name = name or f"{socket.gethostname()}-{os.getpid()}"
        self._settings = Settings(
            client.endpoint, self.name, concurrency, seconds(grace), seconds(cancel_grace), Secrets(secrets)
        )
        self._handlers: dict[str, Handler] = {}
        self._io: LoopThread | None = None
        self._supervisor: Supervisor | None = None
        self._is_stopped = False

    def job(self, type: str) -> Callable[[H], H]:
        """Returns a decorator that registers the handler of a job type.

        It is the same function as a handler's file defines: `handle(payload)` or `handle(payload, ctx)`.
        """
        if not isinstance(type, str):
            raise TypeError('`job` takes the job type: write `@worker.job("TYPE")`')

        def register(function: H) -> H:
            if self._io:
                raise RuntimeError(f"the worker has already started: register `{type}` before `run`")
            if type in self._handlers:
                raise ValueError(f"`{type}` already has a handler")
            try:
                self._handlers[type] = Handler(function)
            except Fatal as error:
                raise TypeError(str(error)) from None
            return function

        return register

    def run(self) -> None:
        """Runs until `stop` is called or, in the main thread, until SIGTERM or SIGINT. A worker can run only once.

        Raises `ApiError` if the daemon refuses the token or, at startup, all of the job types, and `RuntimeError` if
        this thread is running an event loop.
        """
        if asyncio._get_running_loop():
            raise RuntimeError("`run` would block the running event loop: use `await worker.run_async()`")
        with self._stop_on_signals():
            done = self._start(None)
            # Signal handlers run in this thread, but a signal that another thread receives doesn't wake it.
            while not done.done():
                wait([done], timeout=SIGNAL_POLL_INTERVAL)
            done.result()

    async def run_async(self) -> None:
        """Like `run`, but async handlers run on the current event loop, and no signal handlers are installed.

        Cancelling this call stops the worker gracefully.
        """
        done = asyncio.wrap_future(self._start(asyncio.get_running_loop()))
        cancellation = None
        while not done.done():
            try:
                await asyncio.wait([done])
            except asyncio.CancelledError as error:
                cancellation = error
                self.stop()
        done.result()
        if cancellation:
            raise cancellation

    def stop(self) -> None:
        """Begins a graceful shutdown without blocking. A second call ends the grace period. It is thread-safe."""
        self._is_stopped = True
        if self._io:
            self._io.call(self._stop_supervisor)

    def _stop_supervisor(self) -> None:
        if self._supervisor:
            self._supervisor.stop()

    def _start(self, handler_loop: asyncio.AbstractEventLoop | None) -> Future[None]:
        if not self._handlers:
            raise ValueError("the worker has no handlers: decorate a function with `@worker.job(TYPE)`")
        if self._io:
            raise RuntimeError("a worker can run only once: create another one")
        log_filter = LogFilter(self._settings.secrets)
        log.addFilter(log_filter)
        job_log.copy_records([handler.module for handler in self._handlers.values()], log_filter)
        io = self._io = LoopThread("jobq-supervisor")

        async def supervise() -> None:
            if not self._is_stopped:
                self._supervisor = Supervisor(self._settings, self._handlers, io, handler_loop)
                log.info("%s works on %s", self.name, ", ".join(self._handlers))
                await self._supervisor.run()

        done = io.submit(supervise())
        done.add_done_callback(lambda _: log.removeFilter(log_filter))
        done.add_done_callback(lambda _: io.stop())
        return done

    @contextmanager
    def _stop_on_signals(self) -> Iterator[None]:
        pid = os.getpid()

        def on_signal(number: int, _frame: object) -> None:
            if os.getpid() == pid:
                self.stop()
            else:
                # A process that a handler has forked inherits this function, but has no worker to stop.
                signal.signal(number, signal.SIG_DFL)
                signal.raise_signal(number)

        is_main = threading.current_thread() is threading.main_thread()
        numbers = (signal.SIGTERM, signal.SIGINT) if is_main else ()
        previous = {number: signal.signal(number, on_signal) for number in numbers}
        try:
            yield
        finally:
            for number, handler in previous.items():
                signal.signal(number, handler)

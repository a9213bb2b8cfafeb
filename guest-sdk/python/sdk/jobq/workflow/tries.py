"""The tries of async steps that have begun, and whose outcomes aren't stored yet. Each has a task of its own."""

import asyncio
import contextvars
from collections.abc import Callable

from .journal import Journal
from .requests import Request
from .step import Step, Try


class Tries:
    def __init__(self, journal: Journal, on_ended: Callable[[Try], None]) -> None:
        self._journal = journal
        self._on_ended = on_ended
        self._requests: dict[Try, Request[Step]] = {}
        self._working: dict[Request[Step], tuple[Try, asyncio.Task[None]]] = {}
        # The tries whose work has ended, in that order.
        self._ended: list[Try] = []

    def __bool__(self) -> bool:
        return bool(self._requests)

    def start(self, request: Request[Step], run: Try) -> None:
        task = request.context.run(asyncio.Task, self._work(run))
        task.add_done_callback(lambda _: self._end(request), context=contextvars.Context())
        self._requests[run] = request
        self._working[request] = run, task

    def cancel(self, request: Request[Step]) -> None:
        """Cancels the work, if it is still running. If the work returns a value anyway, that value is stored."""
        if request in self._working:
            run, task = self._working[request]
            run.is_cancelled = True
            task.cancel()

    def abandon(self, run: Try) -> None:
        """Cancels the task that awaits the step, and with it the work."""
        if run in self._requests:
            self._requests[run].answer.cancel()

    def take_ended(self) -> tuple[Request[Step], Try] | None:
        """Returns the next try to store. Like a handler, a step is over only once its nested steps are."""
        for run in self._ended:
            if not run.has_nested_steps or all(other.step.parent is not run for other in self._requests):
                self._ended.remove(run)
                return self._requests.pop(run), run
        return None

    def are_all_among(self, runs: set[Try]) -> bool:
        return all(run in runs for run in self._requests)

    def tasks(self) -> list[asyncio.Task[None]]:
        return [task for _, task in self._working.values()]

    async def _work(self, run: Try) -> None:
        try:
            with self._journal.working(run):
                self._journal.keep_value(run, await run.step.work())
        except asyncio.CancelledError as error:
            if not run.is_cancelled:
                # The work has awaited something that was cancelled, which is a failure like any other.
                run.error = error
        except BaseException as error:
            self._journal.stop(error)

    def _end(self, request: Request[Step]) -> None:
        run, _ = self._working.pop(request)
        # A task that is cancelled before it starts never enters `_work`.
        run.is_running = False
        self._ended.append(run)
        self._on_ended(run)

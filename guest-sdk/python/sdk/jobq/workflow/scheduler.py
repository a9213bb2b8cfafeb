"""Decides when each async step begins and when the handler gets each outcome, so that every attempt takes one path.

Outcomes are stored and handed over one at a time, and the handler reacts to each before it gets the next. A replay
hands over the stored outcomes in the same order, and begins nothing new while it has one that the handler awaits.
"""

import asyncio
import contextvars
import time
from collections.abc import Callable
from typing import Any

from . import mixing
from .activity import Activity
from .journal import Journal
from .requests import Request, S
from .step import Outcome, Step, Try, enclosing
from .tries import Tries
from .wait import NotOver, Wait


class Scheduler:
    """Schedules the async steps and waits of an attempt. Its methods must be called on the handler's event loop."""

    def __init__(self, journal: Journal, activity: Activity, before_step: Callable[[], None]) -> None:
        self._journal = journal
        self._activity = activity
        self._before_step = before_step
        self._tries = Tries(journal, self._on_work_ended)
        # The requests whose tasks are waiting, by their kind. The keys are in the order of arrival.
        self._steps: dict[Request[Step], None] = {}
        self._waits: dict[Request[Wait], None] = {}
        # The requests of `_steps` whose try hasn't begun.
        self._unbegun: dict[Request[Step], None] = {}
        # The position of each stored outcome that hasn't been replayed. It is loaded when it is first needed.
        self._history: dict[str, int] | None = None
        # When to ask the host about the waits again, from `time.monotonic`.
        self._poll_at = 0.0
        self._has_handler_ended = False
        self._has_handler_returned = False
        # Whether the handler's latest outcome may have decided a race against a step, or ended a `gather`.
        self._may_have_raced = False
        self._task: asyncio.Task[None] | None = None
        self._pause: asyncio.Future[None] | None = None

    async def next_try(self, step: Step) -> Any:
        """Returns the step's `Outcome`, or `None` if it needs another try."""
        request = Request(step, step.parent)
        self._unbegun[request] = None
        try:
            return await self._await_answer(request, self._steps)
        finally:
            self._unbegun.pop(request, None)
            # The work unwinds in its own task, so the caller sees the cancellation at once, as it does in a replay.
            self._tries.cancel(request)

    async def wait(self, wait: Wait, parent: Try | None) -> Any:
        """Returns the host's `Over`."""
        self._poll_at = 0
        return await self._await_answer(Request(wait, parent), self._waits)

    def check_accepted(self, subject: Step | Wait | None, parent: Try | None) -> None:
        """Cancels the calling task if the handler or the step that it belongs to has ended."""
        if isinstance(subject, Step):
            self._refuse_abandoned(subject)
        if not self._accepts_requests(parent):
            raise asyncio.CancelledError

    def note_return(self) -> None:
        """Raises if the handler has returned before a step of a task that nothing awaits."""
        self._has_handler_returned = True
        for request in self._unbegun:
            if not request.answer.done():
                self._refuse_abandoned(request.subject)

    def pending_name(self) -> str | None:
        """Returns the name of a step or wait that the handler awaits outside steps."""
        for requests in (self._steps, self._waits):
            for request in requests:
                if request.parent is None:
                    return request.subject.name
        return None

    def rival_of(self, parent: Try | None) -> str | None:
        """Returns the name of a pending async step other than `parent` and those around it."""
        around = [run.step for run in enclosing(parent)]
        backoffs = [request for request in self._waits if request.subject.backoff]
        for requests in (self._steps, backoffs):
            for request in requests:
                if request.subject not in around and not request.answer.cancelled():
                    return request.subject.name
        return None

    def end_handler(self) -> None:
        """Lets the running steps finish, and drops everything else."""
        self._has_handler_ended = True
        self._drop_requests_of(None)

    def stop(self, error: BaseException) -> None:
        """Unwinds every task that awaits a step or a wait, and stores nothing more."""
        for request in self._requests():
            if not request.answer.done() and isinstance(error, Exception):
                request.answer.set_exception(error)
            request.answer.cancel()
        if self._task is not None and not self._task.done():
            self._task.cancel()

    def unfinished_tasks(self) -> list[asyncio.Task[None]]:
        """Returns the tasks that must end before the attempt does."""
        tasks = [self._task, *self._tries.tasks()]
        return [task for task in tasks if task is not None and not task.done()]

    async def _await_answer(self, request: Request[S], requests: dict[Request[S], None]) -> Any:
        self._journal.raise_if_stopped()
        self.check_accepted(request.subject, request.parent)
        requests[request] = None
        self._start()
        try:
            return await request.answer
        finally:
            del requests[request]
            self._wake()

    def _accepts_requests(self, parent: Try | None) -> bool:
        return not self._has_handler_ended if parent is None else parent.accepts_steps()

    def _refuse_abandoned(self, step: Step) -> None:
        # A semaphore may start its next task just as the race ends.
        if step.parent is None and self._has_handler_returned and not self._may_have_raced:
            problem = f"step `{step.name}` hadn't begun when the handler returned"
            raise self._journal.abort(f"{problem}; await the task that calls it, or cancel that task")

    def _note_answer(self, request: Request[Any], answer: object) -> None:
        if request.parent is None:
            backoffs = [other for other in self._waits if other.subject.backoff]
            has_rival = any(other is not request for other in (*self._steps, *backoffs))
            is_failure = isinstance(answer, Outcome) and not isinstance(answer.stored, str)
            self._may_have_raced = has_rival or is_failure

    def _requests(self) -> list[Request[Any]]:
        return [*self._steps, *self._waits]

    def _drop_requests_of(self, parent: Try | None) -> None:
        """Cancels what the handler or a try has left behind, except for steps that are running."""
        for requests in (self._unbegun, self._waits):
            for request in requests:
                if request.parent is parent:
                    request.answer.cancel()
        self._wake()

    def _on_work_ended(self, run: Try) -> None:
        if run.has_nested_steps:
            self._drop_requests_of(run)
        self._wake()

    def _start(self) -> None:
        self._wake()
        if self._task is None or self._task.done():
            # With an empty context, neither the task nor its timers count as the handler's.
            self._task = contextvars.Context().run(asyncio.Task, self._run())

    async def _run(self) -> None:
        try:
            await self._load_history()
            await self._activity.settle()
            while self._steps or self._waits or self._tries:
                self._refuse_timers()
                await self._advance()
                await self._activity.settle()
        except asyncio.CancelledError:
            # The attempt has stopped, or a handler that runs its own loop is closing it.
            raise
        except BaseException as error:
            self._journal.stop(error)

    async def _load_history(self) -> None:
        if self._history is None:
            names = await self._journal.history()
            self._history = {name: position for position, name in enumerate(names)}

    async def _advance(self) -> None:
        """Performs the first action that applies. It is called only when the handler has no ready callback."""
        if stored := self._take_earliest_stored():
            await self._replay(stored)
        elif self._waits and self._has_handler_ended:
            self._abandon_backoffs()
        elif self._waits and self._can_suspend():
            await self._suspend()
        elif self._waits and time.monotonic() >= self._poll_at:
            # Waits are polled before steps begin, or a series of quick steps would keep a wait from starting or
            # winning.
            await self._poll(list(self._waits))
        elif step := _first_awaited(self._unbegun):
            await self._begin(step)
        elif ended := self._tries.take_ended():
            request, run = ended
            await self._hand_over(request, await self._journal.store(run))
        else:
            await self._rest()

    def _take_earliest_stored(self) -> Request[Any] | None:
        history = self._history
        if not history:
            return None
        candidates: list[Request[Any]] = [*self._unbegun, *self._waits]
        stored = [request for request in candidates if request.subject.name in history and not request.answer.done()]
        if not stored:
            return None
        earliest = min(stored, key=lambda request: history[request.subject.name])
        del history[earliest.subject.name]
        return earliest

    async def _replay(self, request: Request[Any]) -> None:
        if isinstance(request.subject, Step):
            await self._begin(request)
        else:
            await self._poll([request])

    async def _begin(self, request: Request[Step]) -> None:
        self._before_step()
        del self._unbegun[request]
        begun = await self._journal.begin(request.subject)
        if not isinstance(begun, Try):
            await self._hand_over(request, begun)
        elif not request.answer.done():
            self._tries.start(request, begun)

    async def _poll(self, requests: list[Request[Wait]]) -> None:
        # A wait that arrives during the call resets this.
        self._poll_at = float("inf")
        answer = await self._journal.poll_waits([request.subject for request in requests])
        if isinstance(answer, NotOver):
            self._poll_at = min(self._poll_at, time.monotonic() + answer.poll_in_ms / 1000)
        else:
            self._poll_at = 0
            await self._hand_over(requests[answer.index], answer)

    def _can_suspend(self) -> bool:
        """Whether the job can be suspended. A step that only waits for a nested step's backoff doesn't prevent that."""
        if self._unbegun:
            return False
        blocked = {run for request in self._waits for run in enclosing(request.parent)}
        return self._tries.are_all_among(blocked) and not self._journal.host.leftover_tasks()

    async def _suspend(self) -> None:
        """Suspends the job, unless a wait is already over."""
        requests = list(self._waits)
        waits = [request.subject for request in requests]
        # The handler didn't ask for a backoff, so the job must not die just because a task looks busy during one. A
        # backoff always wakes the job, and the replay repeats any I/O.
        has_backoff = any(wait.backoff for wait in waits)
        if not has_backoff and (place := self._activity.pending_io()):
            raise self._journal.abort(mixing.io_is_pending(place, waits[0].name))
        answer = await self._journal.wait_for_first(waits)
        await self._hand_over(requests[answer.index], answer)

    def _abandon_backoffs(self) -> None:
        """Cancels the steps that would need another try of a nested step to finish."""
        for request in self._waits:
            for run in enclosing(request.parent):
                self._tries.abandon(run)
            request.answer.cancel()

    async def _hand_over(self, request: Request[Any], answer: object) -> None:
        # I/O that has resumed the handler during the host's call must be noticed while the request is still pending.
        await self._activity.settle()
        if not self._accepts_requests(request.parent):
            request.answer.cancel()
        if not request.answer.done():
            self._note_answer(request, answer)
            with self._activity.reacting():
                request.answer.set_result(answer)

    def _refuse_timers(self) -> None:
        if self._activity.is_open and (place := self._activity.pending_timer()) and (name := self.pending_name()):
            raise self._journal.abort(mixing.timer_is_pending(place, name))

    async def _rest(self) -> None:
        """Returns when something has changed, or when it is time to ask about the waits."""
        pause = self._pause = asyncio.get_running_loop().create_future()
        if not self._waits:
            await pause
            return
        events = [pause, *self._journal.host.leftover_tasks()]
        await asyncio.wait(events, timeout=self._poll_at - time.monotonic(), return_when=asyncio.FIRST_COMPLETED)

    def _wake(self) -> None:
        if self._pause is not None and not self._pause.done():
            self._pause.set_result(None)


def _first_awaited(requests: dict[Request[S], None]) -> Request[S] | None:
    return next((request for request in requests if not request.answer.done()), None)

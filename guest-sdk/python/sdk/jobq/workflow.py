"""The steps and waits of one attempt."""

import asyncio
import inspect
import json
from collections.abc import Awaitable, Callable, Coroutine, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from types import FrameType
from typing import Any, Literal, Protocol

from . import steps
from .activity import Activity, is_never_awaited
from .answers import Fatal, Retry
from .encoding import to_json
from .failures import FailedStep, Failures, StepFailure
from .scheduler import Environment, First, Scheduler, Wait
from .strict_coroutine import StrictCoroutine
from .timers import Timer
from .waits import SignalTimeout


@dataclass(eq=False)
class RunningStep:
    name: str
    parent: "RunningStep | None"
    is_running: bool = True
    # Whether its value is stored, so that later attempts skip it.
    is_stored: bool = False
    # How many waits inside the step aren't over.
    waits: int = 0


# The step whose work has started the running code. It owns the jobs that are enqueued. A task inherits it.
current_step: ContextVar[RunningStep | None] = ContextVar("current_step", default=None)


class Host(Protocol):
    """The interface `steps` of wit/handler.wit."""

    def start(self, name: str) -> steps.Started: ...

    def end(self, name: str, outcome: bytes | StepFailure, is_ordered: bool) -> None: ...

    def retry(self, name: str) -> None: ...

    def forget(self, name: str) -> None: ...

    def history(self) -> list[str]: ...

    def first(self, waits: list[Wait], suspends: bool) -> First:
        """An outcome is a signal's JSON text, a list of `FinishedJob`, or None for a sleep or a timeout."""
        ...

    def is_library(self, frame: FrameType) -> bool: ...


class Workflow:
    def __init__(self, host: Host) -> None:
        self._host = host
        self._failures = Failures()
        self.activity = Activity(self._add_timer, host.is_library)
        environment = Environment(
            has_history=lambda: bool(host.history()),
            history=self._history,
            first=self._first,
            fail=lambda message: self._refuse(Retry(message)),
            is_busy=self._is_busy,
            watch_timers=self.activity.watch_timers,
        )
        self._scheduler = Scheduler(environment)
        self._names: set[str] = set()
        # The waits that have lost a race or were cancelled, and that may therefore be made again.
        self._losers: set[str] = set()
        self._running: list[RunningStep] = []
        # The async steps and waits that were created and haven't been awaited.
        self._unawaited: list[str] = []
        # `raced` if the handler has returned and left the losers of a race behind.
        self._state: Literal["running", "raced", "returned", "failed"] = "running"
        # Ends the attempt even if the handler catches it, because a wait would be skipped.
        self._fatal: BaseException | None = None
        # The steps that failed after the handler had, so that it never saw their failures.
        self._late_failures: list[str] = []

    def step(self, name: str, work: Callable[[], Any], once: bool) -> Any:
        if inspect.iscoroutinefunction(work):
            return self._must_await(name, self._async_step(name, work, once))
        self._reserve(name)
        is_nested = _is_in_step()
        if not is_nested:
            for timer in self._scheduler.take_unstored_timers():
                self._ask([timer], suspends=False)
        started = self._start(name, is_nested)
        self._scheduler.skip(name)
        if started.has_outcome():
            return self._replay(name, started, is_nested)
        if not is_nested:
            self._check_same_winner(name)
        # The step can't wait for its turn, but the timeouts that it has beaten must wait for it in a replay.
        is_ordered = not is_nested and self._scheduler.timers.has_timeouts()
        try:
            with self._work(name, started, once) as step:
                value = _serialize(name, work())
            self._host.end(name, value, is_ordered)
            step.is_stored = True
        except Exception as error:
            self._host.end(name, self._failures.add(name, error, is_nested), is_ordered)
            raise
        return json.loads(value)

    def forget(self, name: str) -> None:
        self._host.forget(name)
        self._names.discard(name)

    def wait(self, wait: Wait, caller: FrameType) -> Any:
        """Returns the outcome of a wait or, in async code, a coroutine that does."""
        if asyncio._get_running_loop() is None:
            return self.wait_for_first([wait])[1]
        if not is_never_awaited(caller):
            return self._must_await(wait.name, self._async_wait(wait))
        # Returning a coroutine would skip the wait.
        if self._scheduler.has_unsettled():
            raise self._refuse(steps.invalid(wait.name, "await it, because other steps or waits are in progress"))
        return self.wait_for_first([wait])[1]

    def wait_for_first(self, waits: list[Wait]) -> tuple[str, Any]:
        """Returns the name and the outcome of the wait that is over first, or ends the attempt."""
        for wait in waits:
            self._reserve_wait(wait.name)
        self._losers.update(wait.name for wait in waits)
        first = self._ask(waits, suspends=True)
        wait = waits[first.index or 0]
        self._losers.discard(wait.name)
        self._scheduler.skip(wait.name)
        return wait.name, _read(wait, first.outcome)

    async def supervise(self, handling: Awaitable[Any]) -> Any:
        """Awaits an async handler. If it fails, lets the running steps finish, which a retry would otherwise repeat."""
        if task := asyncio.current_task():
            self.activity.add(task)
        try:
            result = await handling
        except Exception:
            await self._close()
            raise
        self._scheduler.check_no_step_is_missed()
        strays = self._scheduler.strays()
        if wait := next(filter(self._scheduler.is_waiting, strays), None):
            self._refuse(_left_behind(wait))
        self._state = "raced" if self._scheduler.has_unsettled() and not strays else "returned"
        self._scheduler.drop_waits()
        return result

    async def drain(self) -> None:
        """Returns when the steps that the handler has left behind have ended."""
        await self._scheduler.drain()

    def check_settled(self) -> None:
        """Raises if the handler, which has returned, has skipped a step or a wait."""
        if self._fatal is not None:
            raise self._fatal
        if self._unawaited:
            raise _not_awaited(self._unawaited[0])
        self._refuse_other_path(self._failures.handled_differently())

    def fail(self, error: BaseException) -> BaseException:
        """Returns what to fail with if the attempt ends with `error`. If that is a step's failure, the step is retried."""
        if self._fatal is not None:
            return self._fatal
        failed = self._failures.behind(error)
        for step in failed:
            if self._failures.was_left_differently(step):
                return Fatal(step.not_caught_again())
        for name in [*(step.name for step in failed), *self._late_failures]:
            self._host.retry(name)
        return error

    async def _close(self) -> None:
        self._state = "failed"
        self._scheduler.check_no_step_is_missed()
        self._scheduler.close()
        before = len(self._failures.steps)
        await self._scheduler.drain()
        self._late_failures = [step.name for step in self._failures.steps[before:]]

    def _must_await(self, name: str, coroutine: Coroutine[Any, Any, Any]) -> StrictCoroutine:
        self._unawaited.append(name)
        return StrictCoroutine(coroutine, lambda: self._refuse(_not_awaited(name)))

    def _reserve(self, name: str) -> None:
        if self._fatal is not None:
            raise self._fatal
        if name in self._names:
            raise steps.duplicate(name)
        self._names.add(name)
        self._failures.reach(name)

    def _reserve_wait(self, name: str) -> None:
        if name in self._losers:
            self._losers.remove(name)
        else:
            self._reserve(name)

    def _start(self, name: str, is_nested: bool) -> steps.Started:
        started = self._host.start(name)
        if not (started.has_outcome() or is_nested):
            self._refuse_other_path(self._failures.replaced_by(name, started.interrupted))
        self._failures.move_on()
        return started

    def _check_same_winner(self, name: str) -> None:
        """Raises if a replay is about to run a synchronous step because a race with a timer has ended differently."""
        self._scheduler.check_no_step_is_missed()
        timeouts = self._scheduler.timers.own_timeouts()
        if timeouts and not timeouts.isdisjoint(self._host.history()):
            self._refuse(_already_timed_out(name))
        if self._fatal is not None:
            raise self._fatal

    async def _start_in_turn(self, name: str) -> steps.Started:
        return self._start(name, is_nested=False)

    def _ask(self, waits: list[Wait], suspends: bool) -> First:
        if suspends:
            self._refuse_other_path(self._failures.handled_differently())
        first = self._host.first(waits, suspends)
        if first.index is not None:
            self._failures.move_on()
        return first

    def _refuse_other_path(self, step: FailedStep | None) -> None:
        """Raises if a replayed failure has led the handler elsewhere. It could then do a second thing in its place."""
        if step is not None:
            raise self._refuse(Fatal(step.not_caught_again()))

    def _refuse(self, error: BaseException) -> BaseException:
        if self._fatal is None:
            self._fatal = error
        return error

    def _replay(self, name: str, started: steps.Started, is_nested: bool) -> Any:
        if started.failure is not None:
            raise self._failures.replay(name, started.failure, is_nested)
        return json.loads(started.value or b"null")

    @contextmanager
    def _work(self, name: str, started: steps.Started, once: bool) -> Iterator[RunningStep]:
        if once and started.interrupted > 0:
            raise steps.Interrupted(name)
        step = RunningStep(name, current_step.get())
        self._running.append(step)
        token = current_step.set(step)
        try:
            with self.activity.watching(is_in_step=True):
                yield step
        finally:
            current_step.reset(token)
            step.is_running = False
            self._running.remove(step)

    async def _async_step(self, name: str, work: Callable[[], Awaitable[Any]], once: bool) -> Any:
        self._unawaited.remove(name)
        self._reserve(name)
        # A nested step has no turn, because a replay of the outer step never reaches it.
        if _is_in_step():
            started = self._start(name, is_nested=True)
            if started.has_outcome():
                return self._replay(name, started, True)
            return await self._perform(name, work, started, once, is_nested=True)
        with self._scheduler.unsettled(name):
            started = await self._scheduler.begin(name, lambda: self._start_in_turn(name))
            if started.has_outcome():
                return self._replay(name, started, False)
            return await self._perform(name, work, started, once, is_nested=False)

    async def _perform(
        self, name: str, work: Callable[[], Awaitable[Any]], started: steps.Started, once: bool, is_nested: bool
    ) -> Any:
        async def end(store: Callable[[bool], None]) -> None:
            async def request(is_ordered: bool) -> None:
                store(is_ordered)
                self._failures.move_on()

            await (request(is_ordered=False) if is_nested else self._scheduler.end(name, request))

        def store_value(is_ordered: bool) -> None:
            self._host.end(name, value, is_ordered)
            step.is_stored = True

        def store_failure(is_ordered: bool) -> None:
            self._host.end(name, self._failures.add(name, failure, is_nested), is_ordered)

        try:
            with self._work(name, started, once) as step:
                value = _serialize(name, await work())
            await end(store_value)
        except Exception as error:
            failure = error
            await end(store_failure)
            raise
        return json.loads(value)

    async def _async_wait(self, wait: Wait) -> Any:
        self._unawaited.remove(wait.name)
        try:
            self._reserve_wait(wait.name)
        except Fatal as error:
            raise self._refuse(error) from None
        if self._state == "returned":
            raise self._refuse(_left_behind(wait.name))
        if self._state != "running":
            raise asyncio.CancelledError
        enclosing = list(_enclosing_steps())
        for step in enclosing:
            step.waits += 1
        try:
            return _read(wait, await self._scheduler.wait(wait))
        except asyncio.CancelledError:
            self._losers.add(wait.name)
            raise
        finally:
            for step in enclosing:
                step.waits -= 1

    async def _history(self) -> list[str]:
        return self._host.history()

    async def _first(self, waits: list[Wait], suspends: bool) -> First:
        try:
            return self._ask(waits, suspends)
        except Exception as error:
            raise self._refuse(error) from None

    def _is_busy(self) -> bool:
        return any(step.waits == 0 for step in self._running) or self.activity.is_busy()

    def _add_timer(self, timer: Timer) -> Callable[[], None] | None:
        return self._scheduler.add_timer(timer) if self._state == "running" else None


def _enclosing_steps() -> Iterator[RunningStep]:
    step = current_step.get()
    while step is not None:
        yield step
        step = step.parent


def _is_in_step() -> bool:
    step = current_step.get()
    return step is not None and step.is_running


def _not_awaited(name: str) -> Fatal:
    return Fatal(f"step `{name}` didn't run, because it is async and wasn't awaited")


def _already_timed_out(name: str) -> Fatal:
    return Fatal(
        f"step `{name}` is inside a timeout that expired in an earlier attempt; pass an `async def` function and await "
        "the step, so that the timeout can cancel it"
    )


def _left_behind(name: str) -> Fatal:
    return Fatal(f"the wait `{name}` wasn't over when the handler returned; await or cancel every task that it starts")


def _read(wait: Wait, outcome: Any) -> Any:
    if wait.for_ms is not None or wait.ids is not None:
        return outcome
    if outcome is None:
        raise SignalTimeout(wait.name)
    return json.loads(outcome)


def _serialize(name: str, value: Any) -> bytes:
    if inspect.isawaitable(value):
        if isinstance(value, Coroutine):
            value.close()
        # A later attempt doesn't call the function, so it couldn't tell that the caller awaits the step.
        raise Fatal(
            f"step `{name}` returned something that must be awaited; pass an `async def` function that awaits it, "
            "not a lambda, and await the step"
        )
    try:
        return to_json(value, f"the value of step `{name}`").encode()
    except TypeError as error:
        # Another attempt would repeat the effects for nothing.
        raise Fatal(str(error)) from None

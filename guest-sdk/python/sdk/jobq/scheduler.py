"""Decides when each async step begins and when the handler gets each outcome, so that every attempt takes one path.

Outcomes are stored and handed over one at a time, and the handler reacts to each before it gets the next. A later
attempt gets the stored outcomes in the same order, and starts nothing new until it has caught up.

The sandbox's SDK and the Python client have identical copies of this file.
"""

import asyncio
import contextvars
import math
import time
from collections import deque
from collections.abc import Awaitable, Callable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import islice, takewhile
from typing import Any, Protocol

from .timer_names import TimerNames

# Seconds between checks whether a busy handler has become idle.
IDLE_CHECK = 0.02

# Seconds that a busy handler is given to reach the step whose outcome is next.
PATIENCE = 5

# The job isn't suspended for a timer that expires within this many seconds.
SHORT_TIMER = 1

# A timer that isn't stored may be a heartbeat, or a rate limiter that begins the next step. If it expires within this
# many seconds, it gets to fire once after each outcome.
SHORT_INTERVAL = 10

# Each stored timer is one of the job's 1,000 steps. Beyond this many, `asyncio.sleep` is stored only if it races with a
# wait.
MAX_TIMERS = 100

# How many of a task's latest timers may be timeouts of its next step. The limit keeps setting a timer cheap.
MAX_NESTED_TIMEOUTS = 8

# The most iterations of the event loop that a handler gets to react to an outcome. Each level of tasks takes up to 3.
REACTION_ITERATIONS = 64


@dataclass(frozen=True)
class Wait:
    """A sleep, or a wait for a signal or for jobs, as the worker protocol describes it."""

    name: str
    for_ms: int | None = None
    timeout_ms: int | None = None
    ids: list[str] | None = None


@dataclass
class First:
    """The first of several waits that is over or, if `index` is None, when to ask again."""

    index: int | None = None
    outcome: Any = None
    poll_in_ms: int = 0


class Timer(Protocol):
    """A timer of the event loop that the handler has set outside its steps."""

    # Whether it cancels or abandons other work, unlike `asyncio.sleep`.
    is_timeout: bool

    def is_active(self) -> bool: ...

    def remaining(self) -> float: ...

    def fire(self) -> None:
        """Runs its callback now, and never again."""


@dataclass
class Environment:
    # Returns the names of the stored outcomes, in order.
    history: Callable[[], Awaitable[list[str]]]
    # Takes waits, and whether to suspend the job if none is over. If it does, it raises or doesn't return.
    first: Callable[[list[Wait], bool], Awaitable[First]]
    # Whether the handler has work that can make progress, including running steps.
    is_busy: Callable[[], bool]
    # Notes the timers that weren't passed to `add_timer`, and that expire within the given seconds. Returns a function
    # that tells whether any of them has yet to fire.
    watch_timers: Callable[[float], Callable[[], bool]]


class Turn(asyncio.Future[Any]):
    """What a task awaits while it is waiting for the scheduler."""


@dataclass
class _Step:
    name: str
    turn: Turn
    # Asks the host to begin the step, or to store its outcome.
    request: Callable[[], Awaitable[Any]]


@dataclass
class _Wait:
    name: str
    turn: Turn
    wait: Wait


@dataclass
class _Timer:
    name: str
    timer: Timer
    is_due: bool = False
    # Another name under which an earlier attempt may have stored it.
    alias: str | None = None


# The timers that the running task has set, or has inherited from the task that started it.
_task_timers: contextvars.ContextVar[tuple[_Timer, ...]] = contextvars.ContextVar("task_timers", default=())


class Scheduler:
    """Its methods must be called on the handler's event loop."""

    def __init__(self, environment: Environment) -> None:
        self._environment = environment
        # The stored outcomes that the handler hasn't got, in order. None until needed.
        self._history: dict[str, None] | None = None
        # The names that the handler has passed before the history was needed.
        self._skipped: set[str] = set()
        # The stored outcomes that were left out because the handler didn't reach them. It still may.
        self._passed_over: dict[str, None] = {}
        # Whether the handler has failed to reach the next stored outcome, so that other steps may run.
        self._has_diverged = False
        # Since when the handler has neither reached the next stored outcome nor got any other.
        self._stuck_since: float | None = None
        self._beginning: dict[str, _Step] = {}
        self._ending: deque[_Step] = deque()
        self._waits: dict[str, _Wait] = {}
        self._timers: dict[str, _Timer] = {}
        # For each step and wait without an outcome, how many outcomes preceded it.
        self._unsettled: dict[str, int] = {}
        self._outcomes = 0
        self._is_latest_outcome_a_failure = False
        self._stored_timers = 0
        self._prune_timers_at = 64
        self._timer_names = TimerNames()
        # The timers that have beaten other work. They are stored only once the handler goes on, so that a timeout
        # which ends the attempt starts anew in the next one.
        self._unstored_timers: deque[str] = deque()
        # The value of `_outcomes` when the other timers were last noted.
        self._watched_outcomes: int | None = None
        self._is_interval_pending: Callable[[], bool] = lambda: False
        self._poll_at = 0.0
        self._is_closed = False
        self._task: asyncio.Task[None] | None = None
        self._pause: asyncio.Future[None] | None = None

    @contextmanager
    def unsettled(self, name: str) -> Iterator[None]:
        """Covers a step or a wait until the handler has its outcome, or has cancelled it."""
        if self._is_closed:
            raise asyncio.CancelledError
        self._unsettled[name] = self._outcomes
        self._watched_outcomes = None
        self._name_timers(name)
        try:
            yield
            self._note_outcome(name, is_failure=False)
        except Exception:
            self._note_outcome(name, is_failure=True)
            raise
        finally:
            del self._unsettled[name]
            self._beginning.pop(name, None)
            # A wait that was cancelled may be made again.
            if self._waits.pop(name, None) is None:
                self.skip(name)
            self._outcomes += 1
            self._stuck_since = None
            self._wake()

    async def begin(self, name: str, request: Callable[[], Awaitable[Any]]) -> Any:
        """Calls `request` when the step may begin, or when its stored outcome is next, and returns its result."""
        step = self._beginning[name] = _Step(name, Turn(), request)
        self._start()
        return await step.turn

    async def end(self, name: str, request: Callable[[bool], Awaitable[Any]]) -> Any:
        """Calls `request`, which stores the outcome of a step, in that step's turn, even if the task is cancelled.

        `request` is told whether to add the outcome to the history. A step that has lost a race and was cancelled is
        left out, because a replay may never reach it.
        """
        has_lost = False
        step = _Step(name, Turn(), lambda: request(self._is_closed or not has_lost))
        self._ending.append(step)
        self._start()
        try:
            return await step.turn
        except asyncio.CancelledError:
            # If another step's failure has cancelled this one, it keeps its turn, because that step may be retried.
            has_lost = not self._is_latest_outcome_a_failure
            raise

    async def wait(self, wait: Wait) -> Any:
        """Returns the outcome of a wait."""
        with self.unsettled(wait.name):
            entry = self._waits[wait.name] = _Wait(wait.name, Turn(), wait)
            self._poll_at = 0
            self._start()
            return await entry.turn

    def skip(self, name: str) -> None:
        """Records that the handler won't ask for this outcome, or has got it in another way."""
        if self._history is not None:
            self._history.pop(name, None)
        elif len(self._skipped) < 10 * MAX_TIMERS:
            self._skipped.add(name)

    def add_timer(self, timer: Timer) -> Callable[[], None]:
        """Makes a timer durable while it races with steps or waits. Returns the function to call when it expires."""
        entry = _Timer(self._timer_names.add(), timer)
        _task_timers.set((*self._timers_without_alias(), entry)[-MAX_NESTED_TIMEOUTS:])
        if len(self._timers) > self._prune_timers_at:
            self._prune_timers()
        self._timers[entry.name] = entry
        if self._unsettled:
            self._start()
        return lambda: self._expire(entry)

    def strays(self) -> list[str]:
        """Returns the steps and waits that began after the latest outcome, and so can't have lost a race."""
        cancelled = {name for name, entry in (self._beginning | self._waits).items() if entry.turn.cancelled()}
        return [name for name, count in self._unsettled.items() if count == self._outcomes and name not in cancelled]

    def has_unsettled(self) -> bool:
        return bool(self._unsettled)

    def is_waiting(self, name: str) -> bool:
        return name in self._waits

    def drop_waits(self) -> None:
        """Cancels the pending waits, and leaves the timers to the clock."""
        for entry in self._waits.values():
            entry.turn.cancel()
        self._waits.clear()
        timers = list(self._timers.values())
        self._timers.clear()
        for each in timers:
            if each.is_due and each.timer.is_active():
                each.timer.fire()
        self._wake()

    def close(self) -> None:
        """Cancels the waits and the steps that haven't begun. The outcomes of running steps are still stored."""
        self._is_closed = True
        self._unstored_timers.clear()
        for step in self._beginning.values():
            step.turn.cancel()
        self._beginning.clear()
        self.drop_waits()

    def is_drained(self) -> bool:
        """Whether no step or wait is left, and all outcomes are stored."""
        return not self._unsettled and (self._task is None or self._task.done())

    async def drain(self) -> None:
        while not self.is_drained():
            if self._task is not None and not self._task.done():
                await asyncio.wait([self._task])
            else:
                await asyncio.sleep(IDLE_CHECK)

    def _note_outcome(self, name: str, is_failure: bool) -> None:
        self._is_latest_outcome_a_failure = is_failure
        self._timer_names.follow_step(name)

    def _timers_without_alias(self) -> list[_Timer]:
        """Returns the pending timers of the running task that no step or wait has followed yet."""
        own = [entry for entry in _task_timers.get() if self._timers.get(entry.name) is entry]
        return [entry for entry in own if entry.alias is None and entry.timer.is_active()]

    def _name_timers(self, step: str) -> None:
        """Gives the timers that precede a step or a wait their final names, starting with the latest."""
        for entry in reversed(self._timers_without_alias()):
            name, alias = self._timer_names.finalize(entry.name, step)
            self._rename_timer(entry, name, alias)
        self._timer_names.follow_step(step)

    def _rename_timer(self, entry: _Timer, name: str, alias: str) -> None:
        entry.name = name
        entry.alias = alias
        # This keeps the order, in which timers that are due together fire.
        self._timers = {each.name: each for each in self._timers.values()}

    def _resolve_alias(self, history: dict[str, None]) -> None:
        """If the next stored outcome has the alias of a timer, makes that the timer's name."""
        stored = next(iter(history), None)
        if stored is None:
            return
        for entry in self._timers.values():
            if entry.alias == stored and entry.name not in history:
                self._rename_timer(entry, stored, entry.name)
                return

    def _expire(self, entry: _Timer) -> None:
        if entry.name in self._timers and self._is_racing(entry):
            entry.is_due = True
            self._start()
        elif entry.name in self._timers and self._beats_other_work():
            self._fire_durably(entry)
        else:
            self._fire(entry)

    def _beats_other_work(self) -> bool:
        """A timer that beats work outside steps has also beaten the steps that this work would have led to."""
        return not self._history and self._stored_timers < MAX_TIMERS and self._environment.is_busy()

    def _is_racing(self, entry: _Timer) -> bool:
        """Whether a timer that expires now has to take its turn, and be stored."""
        may_store = entry.timer.is_timeout or self._stored_timers < MAX_TIMERS
        return bool(self._waits) or (bool(self._unsettled) and may_store)

    def _fire(self, entry: _Timer) -> None:
        self._timers.pop(entry.name, None)
        self.skip(entry.name)
        self._timer_names.follow_timer(entry.name)
        self._outcomes += 1
        self._stuck_since = None
        entry.timer.fire()

    def _fire_durably(self, entry: _Timer) -> None:
        self._stored_timers += 1
        self._unstored_timers.append(entry.name)
        self._fire(entry)

    def _prune_timers(self) -> None:
        self._timers = {name: entry for name, entry in self._timers.items() if entry.timer.is_active()}
        self._prune_timers_at = max(64, 2 * len(self._timers))

    def _start(self) -> None:
        self._wake()
        if self._task is None or self._task.done():
            # With a context of its own, neither the task nor its timers count as the handler's.
            self._task = contextvars.Context().run(asyncio.Task, self._run())

    def _wake(self) -> None:
        if self._pause is not None and not self._pause.done():
            self._pause.set_result(None)

    async def _run(self) -> None:
        while True:
            await _let_handler_react()
            self._prune_timers()
            if not self._has_work() and not (self._unsettled and self._timers and self._history):
                return
            try:
                if not await self._advance(await self._load_history()):
                    return
            except BaseException as error:
                self._abort(error)
                if isinstance(error, asyncio.CancelledError) and not self._ending:
                    raise

    def _abort(self, error: BaseException) -> None:
        if not isinstance(error, asyncio.CancelledError):
            for entry in (self._beginning | self._waits).values():
                if not entry.turn.done():
                    entry.turn.set_exception(error)
        self.close()

    def _may_progress(self) -> bool:
        if self._environment.is_busy():
            return True
        if self._watched_outcomes != self._outcomes:
            self._watched_outcomes = self._outcomes
            self._is_interval_pending = self._environment.watch_timers(SHORT_INTERVAL)
        return self._is_interval_pending()

    def _has_work(self) -> bool:
        return bool(self._beginning or self._ending or self._waits or self._due_timers())

    def _due_timers(self) -> list[_Timer]:
        return [entry for entry in self._timers.values() if entry.is_due]

    async def _load_history(self) -> dict[str, None]:
        if self._history is None:
            names = [] if self._is_closed else await self._environment.history()
            # A timer that is stored during a replay would get a later turn than it had.
            if names:
                self._unstored_timers.clear()
            self._history = dict.fromkeys(name for name in names if name not in self._skipped)
        return self._history

    async def _advance(self, history: dict[str, None]) -> bool:
        """Does the next thing. Returns false if there is nothing to do."""
        self._resolve_alias(history)
        stored = self._first_reached(self._passed_over) or self._first_reached(islice(history, 1))
        if self._unstored_timers and self._has_work():
            await self._environment.first([Wait(self._unstored_timers.popleft(), for_ms=0)], False)
        elif isinstance(stored, _Timer) and self._would_fire_early(stored):
            await self._rest(IDLE_CHECK)
        elif stored is not None:
            self._has_diverged = False
            self._passed_over.pop(stored.name, None)
            history.pop(stored.name, None)
            await (self._begin(stored) if isinstance(stored, _Step) else self._ask([stored], False))
        elif not self._has_work():
            return False
        elif history and not self._is_closed:
            await self._catch_up(history)
        elif self._beginning:
            await self._begin(next(iter(self._beginning.values())))
        elif self._ending:
            await self._call(self._ending.popleft())
        else:
            await self._poll()
        return True

    def _would_fire_early(self, entry: _Timer) -> bool:
        """Whether firing a stored timer now could cut short work outside steps, which had ended when it first fired."""
        return not entry.is_due and self._environment.is_busy()

    def _first_reached(self, names: Iterable[str]) -> _Step | _Wait | _Timer | None:
        """Returns the first of these steps, waits and timers that the handler is waiting for."""
        for name in names:
            if entry := self._beginning.get(name) or self._waits.get(name) or self._timers.get(name):
                return entry
        return None

    async def _catch_up(self, history: dict[str, None]) -> None:
        """Does the next thing while the handler hasn't reached the next stored outcome.

        Work outside steps may yet lead there, or a step that is being retried. The code may also have changed. Whatever
        could decide a race differently comes last.
        """
        unstored = [step for step in self._beginning.values() if step.name not in history]
        later = self._first_reached(history)
        due = [entry for entry in self._due_timers() if entry.name not in history and not self._is_racing(entry)]
        if self._has_diverged and unstored:
            await self._begin(unstored[0])
        elif self._has_diverged and later is None and self._ending:
            await self._call(self._ending.popleft())
        elif due:
            self._fire(due[0])
        elif self._may_still_reach_next():
            await self._rest(IDLE_CHECK)
        elif not self._has_diverged:
            self._has_diverged = True
        elif self._may_progress():
            await self._rest(IDLE_CHECK)
        elif later is not None:
            self._pass_over(history, later.name)
        else:
            await self._poll()

    def _may_still_reach_next(self) -> bool:
        if self._stuck_since is None:
            self._stuck_since = time.monotonic()
        is_busy = bool(self._timers) or self._may_progress()
        return is_busy and time.monotonic() - self._stuck_since < PATIENCE

    def _pass_over(self, history: dict[str, None], next_name: str) -> None:
        """Stops waiting for the stored outcomes before `next_name`."""
        for name in list(takewhile(lambda name: name != next_name, history)):
            self._passed_over[name] = history.pop(name)

    async def _begin(self, step: _Step) -> None:
        del self._beginning[step.name]
        self._stuck_since = None
        if not step.turn.cancelled():
            await self._call(step)

    async def _call(self, step: _Step) -> None:
        try:
            result = await step.request()
        except asyncio.CancelledError:
            step.turn.cancel()
            raise
        except BaseException as error:
            if not step.turn.done():
                step.turn.set_exception(error)
        else:
            if not step.turn.done():
                step.turn.set_result(result)

    async def _poll(self) -> None:
        """Asks the host about the waits if it is time to, and suspends the job if nothing else can make progress."""
        if (due := self._due_timers()) and not self._waits:
            return self._fire_durably(due[0])
        is_idle = not self._may_progress()
        # A timer of a busy handler may be the timeout of a request. Storing it would let it expire early later on.
        timers = list(self._timers.values()) if is_idle else self._due_timers()
        is_brief = any(entry.timer.remaining() <= SHORT_TIMER for entry in timers)
        suspends = is_idle and not is_brief and bool(self._waits)
        # Without the timers, a wait could win although one of them expired first, while the job was suspended.
        can_decide = timers or not self._timers
        if suspends or self._due_timers() or (can_decide and time.monotonic() >= self._poll_at):
            await self._ask([*self._waits.values(), *timers], suspends)
        else:
            await self._rest(IDLE_CHECK)

    async def _ask(self, entries: list[_Wait | _Timer], suspends: bool) -> None:
        """Hands over the outcome of the first of these waits and timers that is over, if any is."""
        first = await self._environment.first([_wait_of(entry) for entry in entries], suspends)
        if first.index is None:
            self._poll_at = time.monotonic() + first.poll_in_ms / 1000
            # The database's clock may be behind this one, and a busy loop would only ask again.
            if self._due_timers():
                await self._rest(min(first.poll_in_ms / 1000, IDLE_CHECK))
            return
        self._poll_at = 0
        entry = entries[first.index]
        if isinstance(entry, _Timer):
            self._stored_timers += 1
            if entry.name in self._timers and entry.timer.is_active():
                self._fire(entry)
        elif not entry.turn.done():
            del self._waits[entry.name]
            entry.turn.set_result(first.outcome)

    async def _rest(self, seconds: float) -> None:
        """Returns after `seconds`, or as soon as the handler does something."""
        loop = asyncio.get_running_loop()
        self._pause = loop.create_future()
        timer = loop.call_later(seconds, self._wake)
        try:
            await self._pause
        finally:
            timer.cancel()


def _wait_of(entry: _Wait | _Timer) -> Wait:
    if isinstance(entry, _Wait):
        return entry.wait
    return Wait(entry.name, for_ms=0 if entry.is_due else math.ceil(entry.timer.remaining() * 1000))


async def _let_handler_react() -> None:
    loop = asyncio.get_running_loop()
    for _ in range(REACTION_ITERATIONS):
        await asyncio.sleep(0)
        # asyncio has no public way to ask whether any callback is ready, and other event loops have none at all.
        if not getattr(loop, "_ready", True):
            return

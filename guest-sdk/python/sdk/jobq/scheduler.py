"""Decides when each async step begins and when the handler gets each outcome, so that every attempt takes one path.

Outcomes are stored and handed over one at a time, and the handler reacts to each before it gets the next. A later
attempt gets the stored outcomes in the same order, and starts nothing new until it has caught up.

The Python client links to this file, so it also runs in workers.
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
from typing import Any

from .late_timers import LateTimers, missed_step, next_step
from .timer_names import has_timeout_before_next_step
from .timers import MAX_TIMERS, PendingTimer, Timer, Timers

# Seconds between checks whether a busy handler has become idle.
IDLE_CHECK = 0.02

# Seconds that a busy handler is given to reach the step whose outcome is next.
PATIENCE = 5

# The job isn't suspended for a timer that expires within this many seconds.
SHORT_TIMER = 1

# A timer that isn't stored may be a heartbeat, or a rate limiter that begins the next step. If it expires within this
# many seconds, it gets to fire once after each outcome.
SHORT_INTERVAL = 10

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


@dataclass
class Environment:
    # Returns false if earlier attempts are known to have stored no outcome.
    has_history: Callable[[], bool]
    # Returns the names of the stored outcomes, in order.
    history: Callable[[], Awaitable[list[str]]]
    # Takes waits, and whether to suspend the job if none is over. If it does, it raises or doesn't return.
    first: Callable[[list[Wait], bool], Awaitable[First]]
    # Takes a message, fails the attempt whatever the handler does, and returns the error.
    fail: Callable[[str], BaseException]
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
        self.timers = Timers()
        self._late = LateTimers(self.timers)
        # For each step and wait without an outcome, how many outcomes preceded it.
        self._unsettled: dict[str, int] = {}
        self._outcomes = 0
        self._is_latest_outcome_a_failure = False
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
        self.timers.reach(name)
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
        if self._history is None:
            self._skipped.add(name)
        elif name in self._history:
            del self._history[name]
            if not self._history:
                self._restart_timers(list(self.timers.due))

    def add_timer(self, timer: Timer) -> Callable[[], None]:
        """Makes a timer durable while it races with steps or waits. Returns the function to call when it expires."""
        entry = self.timers.add(timer)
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

    def take_unstored_timers(self) -> list[Wait]:
        """Returns what the caller must store before it begins a step without taking a turn."""
        waits = [Wait(name, for_ms=0) for name in self._unstored_timers]
        self._unstored_timers.clear()
        return waits

    def check_no_step_is_missed(self) -> None:
        """Fails the attempt if a held timer may have made the handler miss a stored step.

        Call this when the handler has ended, or is about to do something new without taking a turn.
        """
        if self._late.overdue_step is not None and (step := next_step(self._history or ())):
            self._environment.fail(missed_step(step))

    def drop_waits(self) -> None:
        """Cancels the pending waits, and leaves the timers to the clock."""
        for entry in self._waits.values():
            entry.turn.cancel()
        self._waits.clear()
        due = list(self.timers.due)
        self.timers.clear()
        for each in due:
            if each.timer.is_active():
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
        self.timers.names.follow_step(name)

    def _expire(self, entry: PendingTimer) -> None:
        if not entry.timer.is_active():
            return
        if entry not in self.timers:
            self._fire(entry)
        elif self._is_racing(entry) or self.timers.due or self._is_replaying():
            entry.is_due = True
            self.timers.due[entry] = None
            self._start()
        else:
            self._fire_out_of_turn(entry)

    def _restart_timers(self, entries: list[PendingTimer]) -> None:
        """Gives due timers their full delay again, so that a slow replay doesn't cut short the work that follows."""
        for entry in entries:
            entry.restarted_at = time.monotonic()
            entry.is_due = False
            del self.timers.due[entry]
            contextvars.Context().run(asyncio.get_running_loop().call_later, entry.delay, self._expire, entry)

    def _is_replaying(self) -> bool:
        if self._history is None and not self._environment.has_history():
            self._history = {}
        return self._history is None or bool(self._history)

    def _fire_out_of_turn(self, entry: PendingTimer) -> None:
        """Fires a due timer that doesn't race with a step or a wait."""
        # Storing a timer during a replay would put it too late in the history.
        may_store = not self._is_replaying() and self.timers.stored < MAX_TIMERS
        if self._history and entry.name in self._history:
            self.timers.stored += 1
        if may_store and self._late.can_beat_work(entry, self._environment.is_busy()):
            self._fire_durably(entry)
        else:
            self._fire(entry)

    def _due_out_of_turn(self) -> list[PendingTimer]:
        return [entry for entry in self.timers.due if not self._is_racing(entry)]

    async def _release_timers(self, history: dict[str, None]) -> None:
        """Fires the due timers that can't have lost, and holds the others up to the time limit."""
        due = self._due_out_of_turn()
        is_busy = self._environment.is_busy()
        follows_history = bool(history) and not self._has_diverged
        if free := [entry for entry in due if not (follows_history and self._late.may_have_lost(entry, is_busy))]:
            await self._fire_each(free)
        elif self._late.may_hold():
            start = time.monotonic()
            await self._rest(IDLE_CHECK)
            self._late.seconds_held += time.monotonic() - start
        else:
            await self._stop_holding(due, history)

    async def _stop_holding(self, held: list[PendingTimer], history: dict[str, None]) -> None:
        """Fires the shortest of the held timers, which are the innermost timeouts, and restarts the others."""
        shortest = min(held, key=lambda entry: entry.delay)
        innermost = [entry for entry in held if not shortest.is_shorter_than(entry)]
        stored = next(iter(history))
        if any(self._late.could_win_unnoticed(entry, stored) for entry in innermost):
            raise self._environment.fail(missed_step(stored))
        self._late.overdue_step = next_step(history)
        self._restart_timers([entry for entry in held if shortest.is_shorter_than(entry)])
        await self._fire_each(innermost)

    async def _fire_each(self, due: list[PendingTimer]) -> None:
        for entry in due:
            if entry in self.timers.due and entry.timer.is_active() and not self._is_racing(entry):
                self._fire_out_of_turn(entry)
                await _let_handler_react()

    def _is_racing(self, entry: PendingTimer) -> bool:
        """Whether a timer that expires now has to take its turn, and be stored."""
        may_store = entry.timer.is_timeout or self.timers.stored < MAX_TIMERS
        return bool(self._waits) or (bool(self._unsettled) and may_store)

    def _fire(self, entry: PendingTimer) -> None:
        self.timers.remove(entry)
        if self._history:
            self._history.pop(entry.name, None)
        self.timers.names.follow_timer(entry.name)
        self._outcomes += 1
        self._stuck_since = None
        entry.timer.fire()

    def _fire_durably(self, entry: PendingTimer) -> None:
        self.timers.stored += 1
        self._unstored_timers.append(entry.name)
        self._fire(entry)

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
            self.timers.prune()
            if not self._has_work() and not (self._unsettled and self.timers and self._history):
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
        return bool(self._beginning or self._ending or self._waits or self.timers.due)

    async def _load_history(self) -> dict[str, None]:
        if self._history is None:
            names = [] if self._is_closed else await self._environment.history()
            self._history = dict.fromkeys(name for name in names if name not in self._skipped)
            # The handler has run meanwhile.
            self.timers.prune()
        return self._history

    async def _advance(self, history: dict[str, None]) -> bool:
        """Does the next thing. Returns false if there is nothing to do."""
        self.timers.resolve_alias(history)
        stored = self._first_reached(self._passed_over) or self._first_reached(islice(history, 1))
        if self._unstored_timers and self._unsettled and self._has_work():
            await self._environment.first([Wait(self._unstored_timers.popleft(), for_ms=0)], False)
        elif stored is not None and not self._would_fire_early(stored):
            await self._replay(stored, history)
        elif self._due_out_of_turn():
            await self._release_timers(history)
        elif stored is not None:
            await self._rest(IDLE_CHECK)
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

    async def _replay(self, stored: _Step | _Wait | PendingTimer, history: dict[str, None]) -> None:
        """Hands over a stored outcome."""
        self._has_diverged = False
        self._passed_over.pop(stored.name, None)
        if isinstance(stored, PendingTimer):
            history.pop(stored.name, None)
        else:
            self.skip(stored.name)
        await (self._begin(stored) if isinstance(stored, _Step) else self._ask([stored], False))

    def _would_fire_early(self, entry: _Step | _Wait | PendingTimer) -> bool:
        """Whether firing a stored timer now could cut short work outside steps, which had ended when it first fired."""
        if not isinstance(entry, PendingTimer) or entry.is_due:
            return False
        is_busy = self._environment.is_busy()
        return is_busy if self._unsettled else self._late.can_beat_work(entry, is_busy)

    def _first_reached(self, names: Iterable[str]) -> _Step | _Wait | PendingTimer | None:
        """Returns the first of these steps, waits and timers that the handler is waiting for."""
        for name in names:
            if entry := self._beginning.get(name) or self._waits.get(name) or self.timers.get(name):
                return entry
        return None

    async def _catch_up(self, history: dict[str, None]) -> None:
        """Does the next thing while the handler hasn't reached the next stored outcome.

        Work outside steps may yet lead there, or a step that is being retried. The code may also have changed. Whatever
        could decide a race differently comes last.
        """
        unstored = [step for step in self._beginning.values() if step.name not in history]
        later = self._first_reached(history)
        step = next_step(history)
        if step is not None and self._is_missed(step, has_unstored_step=bool(unstored or self._ending)):
            raise self._environment.fail(missed_step(step))
        if self._has_diverged and unstored:
            await self._begin(unstored[0])
        elif self._has_diverged and later is None and self._ending:
            await self._call(self._ending.popleft())
        elif self._may_still_reach_next(step):
            await self._rest(IDLE_CHECK)
        elif not self._has_diverged:
            self._has_diverged = True
        elif self._may_progress():
            await self._rest(IDLE_CHECK)
        elif later is not None:
            self._pass_over(history, later.name)
        else:
            await self._poll()

    def _is_missed(self, step: str, has_unstored_step: bool) -> bool:
        """Whether a timer may be why the handler has reached other steps, but not the next stored one."""
        if self._first_reached([step]):
            return False
        if step == self._late.overdue_step:
            return True
        if not self._has_diverged:
            return False
        if self._late.overdue_step is not None:
            return True
        # A backoff is waiting for its turn as well. Giving up on the step would let the timeout around it win.
        is_stuck = not (self._may_progress() or self._may_still_reach_next(step) or has_unstored_step)
        return is_stuck and self._late.has_late_backoff()

    def _may_still_reach_next(self, step: str | None) -> bool:
        """`step` is the next stored step or wait."""
        if self._stuck_since is None:
            self._stuck_since = time.monotonic()
        is_step_missing = step is not None and self._first_reached([step]) is None
        is_busy = self._may_progress() or (bool(self.timers) and not self._is_stuck_on_sleeps(is_step_missing))
        return is_busy and time.monotonic() - self._stuck_since < PATIENCE

    def _is_stuck_on_sleeps(self, is_step_missing: bool) -> bool:
        """Whether an idle replay is stuck because its sleeps differ from the stored ones, so waiting wouldn't help."""
        may_fire = any(not self._is_racing(entry) for entry in self.timers)
        if may_fire or has_timeout_before_next_step(self._history or ()):
            return False
        if not is_step_missing:
            return True
        # If such a timeout expires around a backoff, the attempt has to fail.
        has_short_timeout = any(entry.timer.is_timeout and entry.delay <= PATIENCE for entry in self.timers)
        return bool(self.timers.due) and not has_short_timeout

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
        if self.timers.due and not self._waits:
            return self._fire_durably(next(iter(self.timers.due)))
        is_idle = not self._may_progress()
        # A timer of a busy handler may be the timeout of a request. Storing it would let it expire early later on.
        timers = list(self.timers if is_idle else self.timers.due)
        is_brief = any(entry.remaining() <= SHORT_TIMER for entry in timers)
        suspends = is_idle and not is_brief and bool(self._waits)
        # Without the timers, a wait could win although one of them expired first, while the job was suspended.
        can_decide = timers or not self.timers
        if suspends or self.timers.due or (can_decide and time.monotonic() >= self._poll_at):
            await self._ask([*self._waits.values(), *timers], suspends)
        else:
            await self._rest(IDLE_CHECK)

    async def _ask(self, entries: list[_Wait | PendingTimer], suspends: bool) -> None:
        """Hands over the outcome of the first of these waits and timers that is over, if any is."""
        first = await self._environment.first([_wait_of(entry) for entry in entries], suspends)
        if first.index is None:
            self._poll_at = time.monotonic() + first.poll_in_ms / 1000
            # The database's clock may be behind this one, and a busy loop would only ask again.
            if self.timers.due:
                await self._rest(min(first.poll_in_ms / 1000, IDLE_CHECK))
            return
        self._poll_at = 0
        entry = entries[first.index]
        if isinstance(entry, PendingTimer):
            self.timers.stored += 1
            if entry in self.timers and entry.timer.is_active():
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


def _wait_of(entry: _Wait | PendingTimer) -> Wait:
    if isinstance(entry, _Wait):
        return entry.wait
    return Wait(entry.name, for_ms=math.ceil(entry.remaining() * 1000))


async def _let_handler_react() -> None:
    loop = asyncio.get_running_loop()
    for _ in range(REACTION_ITERATIONS):
        await asyncio.sleep(0)
        # asyncio has no public way to ask whether any callback is ready, and other event loops have none at all.
        if not getattr(loop, "_ready", True):
            return

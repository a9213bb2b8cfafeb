"""The steps and waits of one attempt, as the handler calls them: blocking, or as coroutines."""

import asyncio
from collections.abc import Awaitable, Callable, Coroutine, Iterator
from contextlib import contextmanager
from typing import Any, TypeVar

from ..handler.answers import Fatal
from . import mixing
from .activity import Activity, current_activity
from .host import WorkflowHost, is_blocking
from .journal import Journal
from .loop_watch import watch_loop
from .scheduler import Scheduler
from .step import Outcome, Step, Try, current_try
from .unawaited import Unawaited
from .wait import FirstWait, Over, Wait

T = TypeVar("T")

# The maximum number of tries, which the host stores in 32 bits.
MAX_TRIES = 2**32 - 1


class Workflow:
    def __init__(self, host: WorkflowHost) -> None:
        self._host = host
        self._journal = Journal(host, self._unwind)
        self._activity = Activity(host.is_library, self._refuse_resumption)
        self._scheduler = Scheduler(self._journal, self._activity, self._refuse_unawaited_wait)
        self._unawaited_steps = Unawaited()
        self._unawaited_waits = Unawaited()
        # The task of an async handler.
        self._task: asyncio.Task[Any] | None = None
        self._is_task_cancelled = False

    @property
    def error(self) -> BaseException | None:
        """The error that ended the attempt, regardless of what the handler did afterwards."""
        return self._journal.error

    def raise_if_stopped(self) -> None:
        self._journal.raise_if_stopped()

    def calling_tries(self) -> list[Try]:
        """Returns the try that has started the calling code, if any.

        A thread doesn't inherit the context that says so. For it, every running try is a candidate.
        """
        if run := current_try.get():
            return [run]
        return [] if current_activity.get() is self._activity else list(self._journal.running)

    def enqueuing_try(self) -> Try | None:
        """Returns the try that owns a job enqueued now, or `None` for the attempt. Raises `Fatal` if unclear."""
        match self.calling_tries():
            case []:
                return None
            case [run] if run.is_running:
                return run
            case [run]:
                raise Fatal(f"step `{run.step.name}` enqueued a job after it had ended; wait for all that it starts")
        raise Fatal(
            "a thread enqueued a job while several steps were running; "
            "start it with `contextvars.copy_context().run`, so that it belongs to one of them"
        )

    @contextmanager
    def watching(self) -> Iterator[None]:
        """Wraps the call of the handler. Whatever the handler starts on an event loop belongs to this attempt."""
        self._activity.open()
        token = current_activity.set(self._activity)
        try:
            yield
        finally:
            current_activity.reset(token)

    async def run(self, handler: Callable[[], Awaitable[T]]) -> T:
        """Runs an async handler, and then finishes its running steps. Cancelling this stops the attempt."""
        watch_loop(asyncio.get_running_loop())
        with self.watching(), self._activity.reacting():
            task = asyncio.Task(self._handle(handler))
        self._task = task
        while unfinished := self._unfinished_tasks(task):
            try:
                await asyncio.wait(unfinished)
            except asyncio.CancelledError as cancellation:
                self._journal.stop(cancellation)
        self._journal.raise_if_stopped()
        return task.result()()

    def check_return(self) -> None:
        """Raises if the job must not complete, although its handler has returned."""
        self._journal.raise_if_stopped()
        self._refuse_unawaited_wait(is_final=True)
        if name := self._unawaited_steps.first(is_final=True):
            raise self._journal.abort(f"step `{name}` didn't run, because it is async and wasn't awaited")
        self._scheduler.note_return()

    def check_children(self) -> None:
        """Raises if the handler has used the result of a job that has none. Call it once the result is encoded."""
        if self._journal.failed_children.unchecked():
            _block(self._journal.check_children())

    def step(self, name: str, work: Callable[[], Any], once: bool, tries: int | None) -> Any:
        """Runs a step without yielding to an event loop."""
        step = self._new_step(name, work, once, tries)
        self._check_blocking(step, step.parent)
        self._refuse_unawaited_wait()
        while (outcome := self._next_try(step)) is None:
            _block(self._journal.wait_for_first([Wait(name, backoff=True)]))
        return outcome.value_for(step)

    def wait_for_first(self, waits: list[Wait]) -> FirstWait:
        """Waits without yielding to an event loop."""
        if not waits:
            raise self._journal.abort("`wait_for_first` needs at least one wait")
        for wait in waits:
            self._reach_wait(wait)
        self._check_blocking(waits[0], None)
        over = _block(self._journal.wait_for_first(waits))
        first = waits[over.index]
        self._journal.close_wait(first.name)
        for wait in waits:
            if wait is not first:
                self._journal.release(wait.name)
        return FirstWait(first.name, self._value_of(over, first))

    def patched(self, id: str, is_retired: bool) -> bool:
        """Asks the host without yielding to an event loop."""
        parent = self._enter(id)
        self._scheduler.check_accepted(None, parent)
        return _block(self._journal.patched(id, parent, is_retired))

    def async_step(self, name: str, work: Callable[[], Any], once: bool, tries: int | None) -> Coroutine[Any, Any, Any]:
        step = self._new_step(name, work, once, tries)
        return self._unawaited_steps.add(name, self._await_step(step))

    def async_wait(self, wait: Wait) -> Coroutine[Any, Any, Any]:
        self._reach_wait(wait)
        return self._unawaited_waits.add(wait.name, self._await_wait(wait))

    async def _handle(self, handler: Callable[[], Awaitable[T]]) -> Callable[[], T]:
        """Returns a function that returns or raises what the handler did. `SystemExit` would otherwise end the loop."""
        try:
            result = await handler()
            self.check_return()
        except BaseException as error:
            return _raising(error)
        finally:
            self._activity.close()
            self._scheduler.end_handler()
        return lambda: result

    def _unfinished_tasks(self, handler: asyncio.Task[Any]) -> list[asyncio.Task[Any]]:
        return self._scheduler.unfinished_tasks() if handler.done() else [handler]

    async def _await_step(self, step: Step) -> Any:
        while (outcome := await self._scheduler.next_try(step)) is None:
            await self._scheduler.wait(Wait(step.name, backoff=True), step.parent)
        return outcome.value_for(step)

    async def _await_wait(self, wait: Wait) -> Any:
        self._refuse_wait_in_step(wait)
        try:
            over = await self._scheduler.wait(wait, None)
        except asyncio.CancelledError:
            self._journal.release(wait.name)
            raise
        self._journal.close_wait(wait.name)
        return self._value_of(over, wait)

    def _value_of(self, over: Over, wait: Wait) -> Any:
        if wait.ids is not None:
            self._journal.failed_children.watch(wait.name, over.jobs or [])
        return over.value_for(wait)

    def _next_try(self, step: Step) -> Outcome | None:
        begun = _block(self._journal.begin(step))
        if not isinstance(begun, Try):
            return begun
        with self._journal.working(begun):
            self._journal.keep_value(begun, step.work())
        return _block(self._journal.store(begun))

    def _new_step(self, name: str, work: Callable[[], Any], once: bool, tries: int | None) -> Step:
        parent = self._enter(name)
        if not callable(work):
            # The caller has probably done the work already, and a retry would repeat it.
            remedy = "pass a function, such as `lambda: work(…)`"
            raise self._journal.abort(f"step `{name}` got a {type(work).__name__} value; {remedy}")
        if tries is not None and not (isinstance(tries, int) and 1 <= tries <= MAX_TRIES):
            raise self._journal.abort(f"step `{name}` can't have {tries!r} tries; pass a whole number from 1")
        if parent is not None and parent.step.once:
            # A backoff of the inner step would suspend the job, and so interrupt the outer one.
            problem = f"step `{name}` is inside step `{parent.step.name}`, which runs only once"
            raise self._journal.abort(f"{problem}; move it out")
        self._journal.reach(name, parent)
        return Step(name, work, parent, once, tries)

    def _reach_wait(self, wait: Wait) -> None:
        self._enter(wait.name)
        self._refuse_wait_in_step(wait)
        self._journal.reach_wait(wait.name)

    def _enter(self, name: str) -> Try | None:
        """Checks that the calling code may use steps and waits, and returns the try that it belongs to."""
        if not self._host.is_handler_thread():
            # The handler's own thread may have suspended the job by now, which must not hide the mistake.
            raise self._journal.stop(self._host.abort(_other_thread(name)))
        parent = current_try.get()
        if parent is None:
            self._activity.note_call()
        self._journal.raise_if_stopped()
        return parent

    def _check_blocking(self, subject: Step | Wait, parent: Try | None) -> None:
        """Checks that a blocking call is allowed. Such a call lets nothing else run before it suspends the job."""
        name = subject.name
        self._scheduler.check_accepted(subject, parent)
        if rival := self._scheduler.rival_of(parent):
            raise self._journal.abort(
                f"`{name}` is synchronous, so it can't run while the async step `{rival}` is pending; "
                "pass an `async def` function, and await the step"
            )
        if parent is None and (place := self._activity.pending_timer()):
            raise self._journal.abort(mixing.timer_is_pending(place, name))

    def _refuse_wait_in_step(self, wait: Wait) -> None:
        if run := current_try.get():
            problem = f"the wait `{wait.name}` is inside step `{run.step.name}`, which would run again"
            raise self._journal.abort(f"{problem}; move it out")

    def _refuse_unawaited_wait(self, is_final: bool = False) -> None:
        if name := self._unawaited_waits.first(is_final):
            raise self._journal.abort(f"the wait `{name}` isn't awaited; write `await`, or race it in `asyncio.wait`")

    def _refuse_resumption(self, place: Callable[[], str]) -> None:
        if name := self._scheduler.pending_name():
            self._journal.abort(mixing.was_resumed(place(), name))

    def _unwind(self, error: BaseException) -> None:
        """Cancels the handler only once, so that its `finally` clauses can await. An `Exception` doesn't cancel it."""
        if not self._host.is_handler_thread():
            return
        self._activity.close()
        if self._task is not None and not self._is_task_cancelled and not isinstance(error, Exception):
            self._is_task_cancelled = True
            caller = asyncio.current_task() if asyncio._get_running_loop() else None
            # A call that the handler's own task has made raises the error there.
            if caller is not self._task:
                if caller is not None and is_blocking.get():
                    _ignore_next_cancellation(caller)
                self._task.cancel()
        self._scheduler.stop(error)


def _block(call: Coroutine[Any, Any, T]) -> T:
    """Runs a call of the journal without yielding to an event loop."""
    token = is_blocking.set(True)
    try:
        call.send(None)
    except StopIteration as returned:
        result: T = returned.value
        return result
    finally:
        is_blocking.reset(token)
    raise RuntimeError("the host has yielded during a blocking call")


def _ignore_next_cancellation(task: asyncio.Task[Any]) -> None:
    """For a task that its blocking call unwinds. The handler's cancellation would spread to it during its cleanup."""

    def ignore(msg: object = None) -> bool:
        delattr(task, "cancel")
        return not task.done()

    setattr(task, "cancel", ignore)


def _raising(error: BaseException) -> Callable[[], Any]:
    def throw() -> Any:
        raise error

    return throw


def _other_thread(name: str) -> str:
    return (
        f"`{name}` was called from another thread than the handler's, so a replay couldn't repeat the order; "
        "start threads inside a step, use `wait_for_first`, or write an `async def` handler"
    )

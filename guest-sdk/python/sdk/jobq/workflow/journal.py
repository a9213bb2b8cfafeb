"""An attempt's record of its steps and waits. It doesn't know whether the handler is async.

Any error in this module ends the attempt, even if the handler catches it.
"""

import inspect
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from typing import TypeVar

from ..errors import EncodingError
from ..values.encoding import to_json
from .failed_children import FailedChildren
from .host import WorkflowHost
from .step import Outcome, Step, Try, current_try
from .wait import NotOver, Over, Wait

T = TypeVar("T")


class Journal:
    def __init__(self, host: WorkflowHost, on_stop: Callable[[BaseException], None]) -> None:
        self.host = host
        self.error: BaseException | None = None
        """The error that ended the attempt before the handler finished, if any."""
        self.running: list[Try] = []
        self.failed_children = FailedChildren()
        self._on_stop = on_stop
        self._names: set[str] = set()
        self._open_waits: set[str] = set()
        self._patches: dict[str, bool] = {}

    def stop(self, error: BaseException) -> BaseException:
        """Ends the attempt with `error`, unless it has already ended. Returns the error that ended it."""
        if self.error is None:
            self.error = error
        self._on_stop(error)
        return self.error

    def abort(self, message: str) -> BaseException:
        """Makes the job dead, unless the attempt has already ended. Returns the exception to raise."""
        if self.error is not None:
            return self.error
        return self.stop(self.host.abort(message))

    def raise_if_stopped(self) -> None:
        if self.error is not None:
            raise self.error

    def reach(self, name: str, parent: Try | None) -> None:
        """Reserves the name of a step or wait, and reports it to the host."""
        if name in self._names:
            problem = f"step `{name}` was refused: this attempt has already used that name"
            raise self.abort(f"{problem}; give each step and wait its own")
        self._names.add(name)
        if parent is not None:
            parent.has_nested_steps = True
        self.host.reach(name)

    def reach_wait(self, name: str) -> None:
        if name in self._open_waits:
            problem = f"wait `{name}` was refused: this attempt has already used that name"
            raise self.abort(
                f"{problem}; keep the first wait's task instead of cancelling it, and pass it to each race"
            )
        self.reach(name, None)
        self._open_waits.add(name)

    def close_wait(self, name: str) -> None:
        """Notes that the handler has received the outcome of a wait."""
        self._open_waits.discard(name)

    def release(self, name: str) -> None:
        """Lets the handler repeat a wait that has lost a race or was cancelled."""
        self._names.discard(name)
        self.close_wait(name)

    async def history(self) -> list[str]:
        return await self._call(self.host.history)

    async def check_children(self, step: str | None = None) -> None:
        """Makes the job dead if the handler has used the result of a job that has none, unless `step` is replayed."""
        if not (unchecked := self.failed_children.unchecked()):
            return
        history = await self.history()
        for wait in unchecked:
            if step not in history and f"retired:{wait.marker}" not in history:
                raise self.abort(wait.problem)

    async def begin(self, step: Step) -> Try | Outcome | None:
        await self.check_children(step.name)
        return await self._call(lambda: self.host.begin(step))

    @contextmanager
    def working(self, run: Try) -> Iterator[None]:
        """Wraps the work of a try, and records any exception that the work raises."""
        token = current_try.set(run)
        self.running.append(run)
        try:
            yield
        except Exception as error:
            run.error = error
        finally:
            run.is_running = False
            self.running.remove(run)
            current_try.reset(token)

    def keep_value(self, run: Try, value: object) -> None:
        """Serializes the value at once, because other code could change it before it is stored."""
        name = run.step.name
        if inspect.isawaitable(value):
            if inspect.iscoroutine(value):
                value.close()
            # A later attempt doesn't call the function, so it couldn't tell that the caller awaits the step.
            raise self.abort(
                f"step `{name}` returned something that must be awaited; pass an `async def` function that awaits it, "
                "not a lambda, and await the step"
            )
        try:
            run.value = to_json(value, "value")
        except EncodingError as error:
            # Another try would repeat the step's effects for nothing.
            raise self.abort(f"step `{name}` has run, but its {error}") from None
        self.host.raise_unnoticed(run)

    async def store(self, run: Try) -> Outcome | None:
        """Stores how a try has ended. Returns `None` if the step has no outcome yet."""
        for marker in self.failed_children.take_markers():
            await self.patched(marker, None, is_retired=True)
        value = run.value
        if run.error is not None:
            return await self._store_failure(run, run.error)
        if value is None:
            return None
        await self.check_children()
        await self._call(lambda: self.host.finish(run, value))
        run.is_stored = True
        return Outcome(value)

    async def wait_for_first(self, waits: list[Wait]) -> Over:
        return await self._call(lambda: self.host.wait_for_first(waits))

    async def poll_waits(self, waits: list[Wait]) -> Over | NotOver:
        return await self._call(lambda: self.host.poll_waits(waits))

    async def patched(self, id: str, parent: Try | None, is_retired: bool) -> bool:
        if id not in self._patches:
            self._patches[id] = await self._call(lambda: self.host.patched(id, parent, is_retired))
        return self._patches[id]

    async def _store_failure(self, run: Try, error: BaseException) -> Outcome | None:
        failure = await self._call(lambda: self.host.fail(run, error))
        return None if failure is None else Outcome(failure)

    async def _call(self, request: Callable[[], Awaitable[T]]) -> T:
        self.raise_if_stopped()
        try:
            return await request()
        except BaseException as error:
            self.stop(error)
            raise

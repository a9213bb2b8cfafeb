"""Finds the exceptions that asyncio would only log, on every event loop, including one that a handler runs itself."""

import asyncio
import sys
from collections.abc import Coroutine
from types import FrameType
from typing import Any
from weakref import WeakSet

from jobq.workflow import leftovers
from jobq.workflow.step import Try, current_try

from . import left_over
from .files.archive import is_library

# The functions that pass the exception of a task, or of a thread pool, on to a future of their own.
FORWARDERS = (asyncio.shield.__code__, asyncio.wrap_future.__code__)

# The keys under which asyncio names the source of an exception that it reports.
SOURCES = ("handle", "future", "task", "asyncgen")

# The forwarders' futures, those of `asyncio.gather`, and all tasks. asyncio reports their exceptions only when they are
# freed, which a variable or a reference cycle can prevent.
watched: WeakSet[asyncio.Future[Any]] = WeakSet()

# Those of each try, so that the end of one doesn't have to search the futures of a thousand others.
watched_by_try: dict[Try, WeakSet[asyncio.Future[Any]]] = {}

# Those that earlier attempts have left running, and that their work has created since.
earlier: WeakSet[asyncio.Future[Any]] = WeakSet()

# The exceptions of callbacks and of futures that have been freed, each with the try that it belongs to.
reported: list[tuple[BaseException, Try | None]] = []


def raise_reported(run: Try | None = None) -> None:
    """Like `raise_unnoticed`, but only for exceptions that nobody can retrieve any more."""
    for error, owner in reported:
        if run in (None, owner):
            raise error


def raise_unnoticed(run: Try | None = None) -> None:
    """Raises the first exception that nobody has retrieved from the futures and callbacks of `run`, or from any."""
    raise_reported(run)
    for future in list(watched if run is None else watched_by_try.get(run, ())):
        if leftovers.is_unretrieved(future):
            # This doesn't count as retrieving it, so the attempt fails even if the handler catches it.
            raise leftovers.exception_of(future)


def end_attempt() -> None:
    """Reports the futures of earlier attempts that have failed, and adds those of this attempt to them."""
    for future in list(earlier):
        if leftovers.is_unretrieved(future):
            left_over.report(future.exception())
    earlier.update(future for future in watched if not future.done())
    watched.clear()
    watched_by_try.clear()


def watch(future: asyncio.Future[Any]) -> None:
    left_over.mark(future)
    if left_over.is_left_over(future):
        earlier.add(future)
        return
    watched.add(future)
    # An attribute, because weak references to a future may be gone by the time that asyncio reports it.
    future._jobq_try = current_try.get()
    if future._jobq_try is not None:
        watched_by_try.setdefault(future._jobq_try, WeakSet()).add(future)
    future._jobq_is_applications = leftovers.is_applications(future, is_in_library)


def is_in_library(frame: FrameType) -> bool:
    return is_library(frame.f_code.co_filename)


def try_of(source: object) -> Try | None:
    """Returns the try that has created a future or scheduled a callback."""
    if isinstance(source, asyncio.Handle):
        return source.get_context().get(current_try)
    return getattr(source, "_jobq_try", current_try.get())


def is_applications(future: asyncio.Future[Any]) -> bool:
    """Whether the application's code, and not a library's, has created the future."""
    return getattr(future, "_jobq_is_applications", False)


def has_running_own_task() -> bool:
    """Whether a task that the application has created in this attempt hasn't ended, other than the calling one."""
    caller = asyncio.current_task()
    return any(is_applications(future) and not future.done() and future is not caller for future in watched)


def create_future(loop: asyncio.BaseEventLoop) -> asyncio.Future[Any]:
    future = asyncio.Future(loop=loop)
    if left_over.running > 0:
        left_over.mark(future)
    if sys._getframe(1).f_code in FORWARDERS:
        watch(future)
    return future


class GatheringFuture(asyncio.tasks._GatheringFuture):
    def __init__(self, children: list[asyncio.Future[Any]], *, loop: asyncio.AbstractEventLoop) -> None:
        super().__init__(children, loop=loop)
        watch(self)


class Task(asyncio.Task):
    """Replaces `asyncio.Task`, because a task that is built directly bypasses `create_task`."""

    def __init__(self, coro: Coroutine, **options: Any) -> None:
        super().__init__(coro, **options)
        watch(self)


def install() -> None:
    create_task = asyncio.BaseEventLoop.create_task
    call_exception_handler = asyncio.BaseEventLoop.call_exception_handler

    def create_watched_task(loop: asyncio.BaseEventLoop, coro: Coroutine, **options: Any) -> asyncio.Task[Any]:
        task = create_task(loop, coro, **options)
        # A task factory can use a class of its own.
        if task not in watched:
            watch(task)
        return task

    def report_and_handle(loop: asyncio.BaseEventLoop, context: dict[str, Any]) -> None:
        sources = [context[key] for key in SOURCES if key in context]
        if sources and leftovers.is_failure(error := context.get("exception")):
            if left_over.is_left_over(sources[0]):
                left_over.report(error)
            else:
                reported.append((error, try_of(sources[0])))
        call_exception_handler(loop, context)

    asyncio.BaseEventLoop.create_task = create_watched_task
    asyncio.BaseEventLoop.call_exception_handler = report_and_handle
    asyncio.BaseEventLoop.create_future = create_future
    asyncio.tasks._GatheringFuture = GatheringFuture
    for module in (asyncio, asyncio.tasks):
        module.Task = Task
        module.eager_task_factory = asyncio.create_eager_task_factory(Task)

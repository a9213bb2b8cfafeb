"""There is only one thread. A thread pool runs each task when it is submitted, and starting a thread is an error."""

import asyncio
import contextvars
import sys
import threading
import time
from concurrent.futures import Future, ThreadPoolExecutor, thread

from jobq.workflow.step import Try, current_try

from . import left_over, lost_work
from .files.archive import is_library

NO_THREADS = (
    "can't start new thread: a second one is not available in the sandbox. Use asyncio for concurrent requests, and "
    "follow-up jobs for parallel work"
)

DEADLOCK = (
    "this would wait forever for another thread, which is not available in the sandbox: a thread pool runs each task "
    "to completion when it is submitted. Use asyncio for tasks that wait for each other"
)

# The futures whose exception nobody has asked for, with the try that submitted each.
unnoticed: dict[Future, Try | None] = {}

# How many calls of `submit` are running. Natively, their code would be in another thread.
running_tasks = 0


class WatchedFuture(Future):
    def result(self, timeout: float | None = None):
        unnoticed.pop(self, None)
        return super().result(timeout)

    def exception(self, timeout: float | None = None):
        unnoticed.pop(self, None)
        return super().exception(timeout)

    def cancel(self) -> bool:
        unnoticed.pop(self, None)
        return super().cancel()


def raise_unnoticed(run: Try | None = None) -> None:
    """Raises the first exception that nobody has retrieved from the tasks of `run`, or from any task."""
    for future, owner in unnoticed.items():
        if run in (None, owner):
            error = future.exception()
            error.add_note("raised in a thread pool task whose result was never retrieved")
            raise error


def start_thread(self: threading.Thread) -> None:
    caller = sys._getframe(1)
    if is_library(caller.f_code.co_filename):
        # Libraries take the error for a sign that the interpreter is exiting, and silently drop the thread's work.
        module = caller.f_globals["__name__"]
        lost_work.report(f"{module} ignored this error, so its background work wasn't done: {NO_THREADS}")
    raise RuntimeError(NO_THREADS)


def wait(self: threading.Condition, timeout: float | None = None) -> bool:
    """Events, queues and futures wait here, and nothing can notify them. The original ignores the timeout."""
    if timeout is None:
        # Worker loops commonly catch every exception.
        lost_work.report(DEADLOCK)
        raise RuntimeError(DEADLOCK)
    time.sleep(max(timeout, 0))
    return False


def submit(self: ThreadPoolExecutor, function, /, *args, **kwargs) -> Future:
    global running_tasks
    if self._shutdown:
        raise RuntimeError("cannot schedule new futures after shutdown")
    future = WatchedFuture()
    # As in a real worker thread, there is no running event loop.
    loop = asyncio._get_running_loop()
    asyncio._set_running_loop(None)
    running_tasks += 1
    try:
        if "_worker" not in vars(self):
            worker = self._create_worker_context()
            worker.initialize()
            self._worker = worker
        item = thread._WorkItem(future, self._resolve_work_item_task(function, args, kwargs))
        contextvars.copy_context().run(item.run, self._worker)
    finally:
        running_tasks -= 1
        asyncio._set_running_loop(loop)
    if future.exception() is not None and not left_over.is_left_over():
        unnoticed[future] = current_try.get()
    return future


async def shut_down_default_executor(self: asyncio.BaseEventLoop, timeout: float | None = None) -> None:
    """asyncio would start a thread to wait for the executor's tasks, but they have all ended."""


def install() -> None:
    threading.Thread.start = start_thread
    threading.Condition.wait = wait
    ThreadPoolExecutor.submit = submit
    asyncio.BaseEventLoop.shutdown_default_executor = shut_down_default_executor

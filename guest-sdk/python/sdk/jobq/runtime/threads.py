"""There is only one thread. A thread pool runs each task when it is submitted, and starting a thread is an error."""

import asyncio
import contextvars
import sys
import threading
import time
from concurrent.futures import Future, ThreadPoolExecutor, thread

from . import lost_work
from .files.archive import DEPENDENCIES

NO_THREADS = (
    "can't start new thread: a handler has only one. Use asyncio for concurrent requests, follow-up jobs for parallel "
    "work, or an external worker"
)

DEADLOCK = (
    "this would wait forever for another thread, but a handler has only one, and a thread pool runs each task to its "
    "end when it is submitted. Use asyncio for tasks that wait for each other"
)


def start_thread(self: threading.Thread) -> None:
    caller = sys._getframe(1)
    if caller.f_code.co_filename.startswith(DEPENDENCIES):
        # Libraries take the error for a sign that the interpreter is exiting, and silently drop the thread's work.
        module = caller.f_globals["__name__"]
        lost_work.report(f"{module} ignored this error, so its background work wasn't done: {NO_THREADS}")
    raise RuntimeError(NO_THREADS)


def wait(self: threading.Condition, timeout: float | None = None) -> bool:
    """Events, queues and futures wait here, and nothing can notify them. The original ignores the timeout."""
    if timeout is None:
        # In a task of a pool, the exception only ends up in a future.
        lost_work.report(DEADLOCK)
        raise RuntimeError(DEADLOCK)
    time.sleep(max(timeout, 0))
    return False


def submit(self: ThreadPoolExecutor, function, /, *args, **kwargs) -> Future:
    if self._shutdown:
        raise RuntimeError("cannot schedule new futures after shutdown")
    future: Future = Future()
    # As in a real worker thread, there is no running event loop.
    loop = asyncio._get_running_loop()
    asyncio._set_running_loop(None)
    try:
        if "_worker" not in vars(self):
            worker = self._create_worker_context()
            worker.initialize()
            self._worker = worker
        item = thread._WorkItem(future, self._resolve_work_item_task(function, args, kwargs))
        contextvars.copy_context().run(item.run, self._worker)
    finally:
        asyncio._set_running_loop(loop)
    return future


async def shut_down_default_executor(self: asyncio.BaseEventLoop, timeout: float | None = None) -> None:
    """asyncio would start a thread to wait for the executor's tasks, but they have all ended."""


def install() -> None:
    threading.Thread.start = start_thread
    threading.Condition.wait = wait
    ThreadPoolExecutor.submit = submit
    asyncio.BaseEventLoop.shutdown_default_executor = shut_down_default_executor

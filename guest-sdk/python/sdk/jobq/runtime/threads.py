"""There is only one thread. A thread pool runs each task when it is submitted, and starting a thread is an error."""

import asyncio
import sys
import threading
from concurrent.futures import Future, ThreadPoolExecutor, thread

from ..answers import Fatal
from .files.archive import DEPENDENCIES

NO_THREADS = (
    "can't start new thread: a handler has only one. Use asyncio for concurrent requests, follow-up jobs for parallel "
    "work, or an external worker"
)

# The modules of dependencies that have tried to start a thread.
refused_modules: list[str] = []


def start_thread(self: threading.Thread) -> None:
    caller = sys._getframe(1)
    if caller.f_code.co_filename.startswith(DEPENDENCIES):
        refused_modules.append(caller.f_globals["__name__"])
    raise RuntimeError(NO_THREADS)


def check_none_was_needed() -> None:
    """Libraries take the error for a sign that the interpreter is exiting, and silently drop the thread's work."""
    if refused_modules:
        raise Fatal(f"{refused_modules[0]} ignored this error, so its background work wasn't done: {NO_THREADS}")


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
        thread._WorkItem(future, self._resolve_work_item_task(function, args, kwargs)).run(self._worker)
    finally:
        asyncio._set_running_loop(loop)
    return future


async def shut_down_default_executor(self: asyncio.BaseEventLoop, timeout: float | None = None) -> None:
    """asyncio would start a thread to wait for the executor's tasks, but they have all ended."""


def install() -> None:
    threading.Thread.start = start_thread
    ThreadPoolExecutor.submit = submit
    asyncio.BaseEventLoop.shutdown_default_executor = shut_down_default_executor

"""Background threads. All are daemon threads, so a call that hangs in one never keeps the process from exiting."""

import asyncio
import os
import queue
import selectors
import threading
from collections import deque
from collections.abc import Callable, Coroutine
from concurrent.futures import Future, ThreadPoolExecutor
from functools import partial
from typing import Any, TypeVar

T = TypeVar("T")


class DaemonExecutor(ThreadPoolExecutor):
    """A thread pool that the interpreter doesn't wait for at exit, and that still works after the main thread ends.

    It inherits from `ThreadPoolExecutor` only because asyncio requires that of a default executor.
    """

    def __init__(self, size: int = min(32, (os.cpu_count() or 1) + 4)) -> None:
        super().__init__()
        self._size = size
        self._calls: queue.SimpleQueue[tuple[Future[Any], Callable[[], Any]] | None] = queue.SimpleQueue()
        self._lock = threading.Lock()
        self._started = 0
        self._unfinished = 0

    def submit(self, function: Callable[..., T], /, *args: Any, **kwargs: Any) -> Future[T]:
        future: Future[T] = Future()
        with self._lock:
            self._unfinished += 1
            if self._started < min(self._unfinished, self._size):
                threading.Thread(target=self._work, name=f"jobq-pool-{self._started}", daemon=True).start()
                self._started += 1
        self._calls.put((future, partial(function, *args, **kwargs)))
        return future

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        """Lets each thread end when it is idle. Never waits."""
        for _ in range(self._started):
            self._calls.put(None)

    def _work(self) -> None:
        while call := self._calls.get():
            future, function = call
            if future.set_running_or_notify_cancel():
                try:
                    future.set_result(function())
                except BaseException as error:
                    future.set_exception(error)
            del call, future, function
            with self._lock:
                self._unfinished -= 1


class LoopThread:
    """An event loop in a thread of its own. The methods can be called from any thread."""

    def __init__(self, name: str, executor: DaemonExecutor | None = None) -> None:
        self.loop = _new_loop()
        self.loop.set_default_executor(executor or DaemonExecutor())
        self._calls: deque[Callable[[], object]] = deque()
        self._is_woken = False
        threading.Thread(target=self._run, name=name, daemon=True).start()

    def submit(self, coroutine: Coroutine[Any, Any, T]) -> Future[T]:
        """Runs a coroutine on the loop. Cancelling the future cancels it."""
        try:
            return asyncio.run_coroutine_threadsafe(coroutine, self.loop)
        except RuntimeError:
            coroutine.close()
            raise

    def call(self, function: Callable[..., object], *args: object) -> None:
        """Calls a function on the loop, unless that has stopped. A burst of calls wakes the loop only once."""
        self._calls.append(partial(function, *args))
        if not self._is_woken:
            self._is_woken = True
            try:
                self.loop.call_soon_threadsafe(self._run_calls)
            except RuntimeError:
                self._calls.clear()

    def stop(self) -> None:
        """Cancels the remaining tasks, and closes the loop once they have ended. Doesn't wait."""
        self.call(self.loop.stop)

    def _run_calls(self) -> None:
        self._is_woken = False
        for _ in range(len(self._calls)):
            self.loop.call_soon(self._calls.popleft())

    def _run(self) -> None:
        self.loop.run_forever()
        if tasks := asyncio.all_tasks(self.loop):
            for task in tasks:
                task.cancel()
            self.loop.run_until_complete(asyncio.wait(tasks))
        self.loop.close()


def _new_loop() -> asyncio.AbstractEventLoop:
    """Returns a loop that counts as running only while it is busy.

    Under gevent, its thread is a greenlet, and all other greenlets would see the loop as their own. Django refuses
    database queries then.
    """

    # Defined here, because gevent may replace `DefaultSelector` after this module is imported.
    class Selector(selectors.DefaultSelector):
        def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
            asyncio._set_running_loop(None)
            try:
                return super().select(timeout)
            finally:
                asyncio._set_running_loop(loop)

    loop = asyncio.SelectorEventLoop(Selector())
    return loop

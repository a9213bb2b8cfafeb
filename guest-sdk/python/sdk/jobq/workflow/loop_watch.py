"""Makes an event loop report to the calling code's `Activity`, because asyncio doesn't track who owns a callback."""

import asyncio
import functools
from collections.abc import Callable
from contextvars import Context
from typing import Any

from .activity import Activity, Timer, current_activity
from .combinators import adapt_combinators
from .step import current_try


def watch_loop(loop: Any) -> None:
    if "call_soon" in vars(loop):
        return
    loop.call_soon = _reporting_callbacks(loop.call_soon)
    loop.call_at = _reporting_timers(loop, loop.call_at)
    loop.call_later = _reporting_timers(loop, loop.call_later)
    loop.run_in_executor = _reporting_calls(loop.run_in_executor)
    adapt_combinators()


@functools.cache
def watch_new_loops() -> None:
    """Watches each loop that a handler creates, as with `asyncio.run`, before the loop has its first task."""
    initialize = asyncio.BaseEventLoop.__init__

    def initialize_and_watch(loop: asyncio.BaseEventLoop) -> None:
        initialize(loop)
        if current_activity.get() is not None:
            watch_loop(loop)

    setattr(asyncio.BaseEventLoop, "__init__", initialize_and_watch)


def _reporting_callbacks(call_soon: Callable[..., Any]) -> Callable[..., Any]:
    def report(callback: Callable[..., object], *args: Any, context: Context | None = None) -> Any:
        activity = current_activity.get() if context is None else context.get(current_activity)
        if activity is None or not activity.is_in_this_thread():
            return call_soon(callback, *args, context=context)
        run = current_try.get() if context is None else context.get(current_try)
        if run is None and activity.is_open:
            activity.note_scheduled()
            callback = activity.watch_callback(callback)
        elif run is not None and run.is_running and run.has_nested_steps:
            # A step reacts to the outcomes of its nested steps as the handler does to its own.
            activity.note_scheduled()
        return call_soon(callback, *args, context=context)

    return report


def _reporting_timers(loop: Any, schedule: Callable[..., Any]) -> Callable[..., Any]:
    def report(time: float, callback: Callable[..., object], *args: Any, **options: Any) -> Any:
        activity = _reacting_activity()
        # A loop implements one of `call_at` and `call_later` with the other.
        if activity is None or isinstance(getattr(callback, "__self__", None), Timer):
            return schedule(time, callback, *args, **options)
        timer = activity.add_timer(loop, callback)
        timer.handle = schedule(time, timer.fire, *args, **options)
        return timer.handle

    return report


def _reporting_calls(run_in_executor: Callable[..., Any]) -> Callable[..., Any]:
    def report(*args: Any, **options: Any) -> Any:
        future = run_in_executor(*args, **options)
        if activity := _reacting_activity():
            activity.add_call(future)
        return future

    return report


def _reacting_activity() -> Activity | None:
    """Returns the activity if the calling code is the handler's own, and outside its steps."""
    activity = current_activity.get()
    if activity is None or not activity.is_in_this_thread() or current_try.get() is not None:
        return None
    return activity if activity.is_open and activity.is_reacting else None

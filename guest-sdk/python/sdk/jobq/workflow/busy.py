"""Distinguishes a task that is blocked on I/O from one that waits for steps, waits or other tasks."""

import asyncio
from typing import Any

from .frames import IsLibrary, frames_of, is_plumbing, module_of

# The modules in which a task waits for other tasks rather than for I/O.
_COORDINATION = (
    "asyncio.futures",
    "asyncio.locks",
    "asyncio.queues",
    "asyncio.taskgroups",
    "asyncio.tasks",
    f"{__package__}.combinators",
)


def is_busy(task: asyncio.Future[Any], is_library: IsLibrary) -> bool:
    # asyncio has no public way to ask what a task is waiting for.
    if _is_from_thread(getattr(task, "_fut_waiter", None)):
        return True
    for frame in frames_of(task):
        module = module_of(frame)
        if module not in _COORDINATION:
            return module.startswith("asyncio.") or (is_library(frame) and not is_plumbing(frame))
    return False


def _is_from_thread(future: object) -> bool:
    """Whether `future` was created by `asyncio.wrap_future`."""
    callbacks = getattr(future, "_callbacks", None) or []
    return any(getattr(callback, "__name__", "") == "_call_check_cancel" for callback, _ in callbacks)

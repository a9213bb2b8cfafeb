"""Adapts `asyncio.wait` and `asyncio.as_completed` to workflows. Outside an attempt, they behave as usual."""

import asyncio
import functools
import inspect
import sys
from collections.abc import Iterable
from types import ModuleType
from typing import Any

from .activity import current_activity
from .errors import leaves_of
from .failure import StepFailed
from .leftovers import exception_of
from .wait import SignalTimeout

_wait = asyncio.wait
_as_completed = asyncio.as_completed


def adapt_combinators() -> None:
    """Replaces both functions once, including in the modules that have already imported them."""
    if asyncio.wait is wait:
        return
    for module in list(sys.modules.values()):
        # Reading an attribute of any other type of module could load it.
        if type(module) is ModuleType and vars(module) is not globals():
            _replace_in(vars(module))


def _replace_in(namespace: dict[str, Any]) -> None:
    for name, value in list(namespace.items()):
        if value is _wait:
            namespace[name] = wait
        elif value is _as_completed:
            namespace[name] = as_completed


@functools.wraps(_wait)
async def wait(fs: Any, **options: Any) -> Any:
    done, pending = await _wait(fs, **options)
    if current_activity.get() is not None:
        _allow_to_lose(pending)
    return done, pending


@functools.wraps(_as_completed)
def as_completed(fs: Any, **options: Any) -> Any:
    # A single future is iterable too, but the original refuses it.
    if current_activity.get() is not None and not inspect.isawaitable(fs):
        # The original starts coroutines in the order of their addresses, which differ between attempts. Behind a
        # semaphore, a replay would then reach different steps from the recorded ones.
        fs = [asyncio.ensure_future(each) for each in dict.fromkeys(fs)]
        _allow_to_lose(fs)
    return _as_completed(fs, **options)


def _allow_to_lose(futures: Iterable[asyncio.Future[Any]]) -> None:
    """Keeps the failed steps and waits of a race's losers from failing the job as exceptions that nothing retrieved."""
    for future in futures:
        # A handler that waits in a loop passes the same future many times.
        future.remove_done_callback(_retrieve_outcome)
        future.add_done_callback(_retrieve_outcome)


def _retrieve_outcome(future: asyncio.Future[Any]) -> None:
    error = exception_of(future)
    if error is not None and all(isinstance(leaf, (StepFailed, SignalTimeout)) for leaf in leaves_of(error)):
        future.exception()

"""Work that a step has started and not awaited. If it fails or is cut off, a replay would skip the step and complete.

The Python client links to this file, so it also runs in workers.
"""

import asyncio
import sys
from collections.abc import Callable, Iterable
from types import FrameType
from typing import Any

from .failures import MAX_CAUSES, leaves_of

# Seconds that the tasks of stored steps get to end after the handler has failed.
GRACE = 5

# The modules that create tasks and futures for their callers.
_INTERMEDIARIES = ("asyncio.", "anyio.", "contextlib", "jobq.", "jobq_runtime.", "jobq_client.worker.")


def is_applications(future: asyncio.Future[Any], is_library: Callable[[FrameType], bool]) -> bool:
    """Whether the application, and not a library, is creating `future`. A library's task may serve a pool forever."""
    frame: FrameType | None = sys._getframe(1)
    while frame is not None and frame.f_code is not asyncio.Handle._run.__code__:
        if not _is_intermediary(frame):
            return not is_library(frame)
        frame = frame.f_back
    # The event loop has called asyncio directly, so only the task's own code can tell.
    frame = getattr(_coroutine_of(future), "cr_frame", None)
    return frame is not None and not _is_intermediary(frame) and not is_library(frame)


def is_unretrieved(future: asyncio.Future[Any]) -> bool:
    """Whether the future has failed, and nothing has asked for its exception."""
    # asyncio has no public way to ask. This is the flag behind "Task exception was never retrieved".
    return getattr(future, "_log_traceback", False) and is_failure(exception_of(future))


def is_failure(error: object) -> bool:
    """Cancellation isn't one, and asyncio raises the other two from the loop itself."""
    ignored = (asyncio.CancelledError, SystemExit, KeyboardInterrupt)
    return isinstance(error, BaseException) and not isinstance(error, ignored)


def exception_of(future: asyncio.Future[Any]) -> BaseException | None:
    """Unlike `future.exception()`, this doesn't count as retrieving the exception."""
    return future._exception


def has_led_to(future: asyncio.Future[Any], error: BaseException | None, depth: int = 0) -> bool:
    """Whether the future's exception is `error`, a member of that group, or its cause."""
    if error is None or depth > MAX_CAUSES:
        return False
    if error is exception_of(future):
        return True
    if (leaves := list(leaves_of(error)))[0] is not error:
        return any(has_led_to(future, leaf, depth + 1) for leaf in leaves)
    return has_led_to(future, error.__cause__, depth + 1)


def names_of(futures: Iterable[asyncio.Future[Any]]) -> str:
    names = {getattr(_coroutine_of(future), "__qualname__", "run_in_executor") for future in futures}
    return ", ".join(f"`{name}`" for name in sorted(names))


def failed_late(step: str) -> str:
    return f"step `{step}` was stored before work that it had started failed; {_remedy(step)}"


def cut_off(step: str, future: asyncio.Future[Any]) -> str:
    return f"step `{step}` was stored before work that it had started had ended ({names_of([future])}); {_remedy(step)}"


def _remedy(step: str) -> str:
    return f"await everything that the step starts, and run it again with `jobq retry ID --from {step}`"


def _coroutine_of(future: asyncio.Future[Any]) -> object:
    get_coro = getattr(future, "get_coro", None)
    return None if get_coro is None else get_coro()


def _is_intermediary(frame: FrameType) -> bool:
    return str(frame.f_globals.get("__name__", "")).startswith(_INTERMEDIARIES)

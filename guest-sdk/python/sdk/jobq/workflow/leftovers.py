"""Work that a step has started and not awaited. If it fails or is cut off, a replay would still skip the step."""

import asyncio
import sys
from types import FrameType
from typing import Any

from .errors import leaves_of
from .frames import IsLibrary, is_plumbing
from .step import Try, enclosing

# How many seconds the tasks of stored steps have to finish after the handler has failed.
GRACE = 5

# A chain of causes may contain itself.
MAX_CAUSES = 20


def is_applications(future: asyncio.Future[Any], is_library: IsLibrary) -> bool:
    """Whether the application, and not a library, is creating `future`. A library's task may serve a pool forever."""
    frame: FrameType | None = sys._getframe(1)
    while frame is not None and frame.f_code is not asyncio.Handle._run.__code__:
        if not is_plumbing(frame):
            return not is_library(frame)
        frame = frame.f_back
    # The event loop has called asyncio directly, so only the task's own code can tell.
    frame = getattr(_coroutine_of(future), "cr_frame", None)
    return frame is not None and not is_plumbing(frame) and not is_library(frame)


def is_unretrieved(future: asyncio.Future[Any]) -> bool:
    """Whether the future has failed, and nothing has asked for its exception."""
    # asyncio has no public way to ask. This is the flag behind "Task exception was never retrieved".
    return getattr(future, "_log_traceback", False) and is_failure(exception_of(future))


def is_failure(error: object) -> bool:
    """Whether `error` is a failure. Cancellation isn't, and the loop itself raises the other two ignored types."""
    ignored = (asyncio.CancelledError, SystemExit, KeyboardInterrupt)
    return isinstance(error, BaseException) and not isinstance(error, ignored)


def exception_of(future: asyncio.Future[Any]) -> BaseException | None:
    """Returns the future's exception without marking it as retrieved, as `future.exception()` would."""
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


def stored_step(run: Try | None) -> str | None:
    """Returns the outermost stored step among `run` and those around it. A replay never reaches the others."""
    stored = [each.step.name for each in enclosing(run) if each.is_stored]
    return stored[-1] if stored else None


def failed_late(step: str) -> str:
    return f"step `{step}` was stored before work that it had started failed; {_remedy(step)}"


def cut_off(step: str, future: asyncio.Future[Any]) -> str:
    work = getattr(_coroutine_of(future), "__qualname__", "run_in_executor")
    return f"step `{step}` was stored before work that it had started had ended (`{work}`); {_remedy(step)}"


def _remedy(step: str) -> str:
    return f"await everything that the step starts, and run it again with `jobq retry ID --from {step}`"


def _coroutine_of(future: asyncio.Future[Any]) -> object:
    get_coro = getattr(future, "get_coro", None)
    return None if get_coro is None else get_coro()

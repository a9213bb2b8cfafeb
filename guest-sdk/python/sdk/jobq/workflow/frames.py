"""Finds where a task is in the source, so that an error can point at the application's code."""

import gc
from collections.abc import Callable, Iterable
from types import AsyncGeneratorType, FrameType
from typing import Any

IsLibrary = Callable[[FrameType], bool]

# The modules that lie between the application's code and the event loop.
_PLUMBING = ("asyncio.", "contextlib", "jobq.", "jobq_runtime.")


def place_of(frames: Iterable[FrameType], is_library: IsLibrary) -> str | None:
    """Returns the file and line of the first frame that is the application's."""
    for frame in frames:
        if not is_plumbing(frame) and not is_library(frame):
            return f"{frame.f_code.co_filename}:{frame.f_lineno}"
    return None


def is_plumbing(frame: FrameType) -> bool:
    return module_of(frame).startswith(_PLUMBING)


def module_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__", ""))


def frames_of(task: Any) -> list[FrameType]:
    """Returns the frames of a suspended task, the innermost first."""
    frames = []
    coroutine = task.get_coro()
    while frame := _first_attribute(coroutine, "cr_frame", "gi_frame", "ag_frame"):
        frames.append(frame)
        coroutine = _first_attribute(coroutine, "cr_await", "gi_yieldfrom", "ag_await")
        if type(coroutine).__name__.startswith("async_generator_a"):
            # The object that `async for` and `async with` await has no attribute for its generator.
            coroutine = next(each for each in gc.get_referents(coroutine) if isinstance(each, AsyncGeneratorType))
    return frames[::-1]


def _first_attribute(value: object, *names: str) -> Any:
    return next((getattr(value, name) for name in names if hasattr(value, name)), None)

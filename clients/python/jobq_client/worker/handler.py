"""A registered handler: how to call it, and how to decode its payload."""

import inspect
import typing
from collections.abc import Callable
from typing import Any

from ..answers import Fatal
from ..errors import EncodingError
from ..job import parse_stored
from ..job_type import JobType
from .async_running import AsyncRunningJob
from .running import RunningJob


class Handler:
    def __init__(self, type: str | JobType, function: Callable[[Any], Any]) -> None:
        """Raises `TypeError` if the function can't be a handler."""
        if not callable(function):
            raise TypeError(f"the handler is {function!r}: expected a function")
        self.function = function
        self.type = type.name if isinstance(type, JobType) else type
        self.is_async = any(map(inspect.iscoroutinefunction, (function, function.__call__)))  # type: ignore[operator]
        if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
            raise TypeError(f"the handler of `{self.type}` is a generator, so its body wouldn't run: remove `yield`")
        self._typed = type if isinstance(type, JobType) else _annotated_type(type, function)

    def decode(self, payload: str) -> Any:
        """Raises `Fatal` if the payload doesn't match the handler's type."""
        try:
            return self._typed.decode(payload) if self._typed else parse_stored(payload)
        except EncodingError as error:
            raise Fatal(str(error)) from None


def _annotated_type(name: str, function: Callable[[Any], object]) -> JobType | None:
    """Finds `T` in a first parameter that is annotated as `RunningJob[T]` or `AsyncRunningJob[T]`."""
    parameter = next(iter(inspect.signature(function).parameters.values()), None)
    if parameter is None:
        raise TypeError(f"the handler of `{name}` has no parameter: it is called with the job")
    annotation = parameter.annotation
    if isinstance(annotation, str):
        try:
            annotation = eval(annotation, getattr(inspect.unwrap(function), "__globals__", {}))
        except NameError as error:
            if "[" in annotation:
                remedy = "import it at module level, or register the handler with a `JobType`"
                raise TypeError(f"the payload type of `{name}` can't be resolved: {error}; {remedy}") from None
    if typing.get_origin(annotation) in (RunningJob, AsyncRunningJob):
        return JobType(name, typing.get_args(annotation)[0])
    return None

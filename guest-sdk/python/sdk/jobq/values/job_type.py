"""The ways to name a job type: as text, with the type of its payload, or by the module of its handler."""

import functools
from collections.abc import Callable
from pathlib import Path
from types import ModuleType
from typing import Any, Generic, NoReturn, Protocol, TypeAlias, TypeVar

from .payload import payload_type, reader

P = TypeVar("P")
R = TypeVar("R")
_Payload = TypeVar("_Payload", contravariant=True)
_Result = TypeVar("_Result", covariant=True)


class JobType(Generic[P]):
    """The name of a job type together with the type of its payload: `INVOICE = JobType("invoice", Invoice)`.

    Use it where you can't import the handler's module. Type checkers then verify the payload, and so does `enqueue`.
    """

    def __init__(self, name: str, payload: type[P]) -> None:
        self.name = name
        self.payload = payload
        self._read = reader(payload, f"payload for `{name}`")

    def decode(self, text: str) -> P:
        """Parses and validates a payload. Raises `EncodingError` if it doesn't match."""
        payload: P = self._read(text)
        return payload


class _TakesContext(Protocol[_Payload, _Result]):
    def handle(self, payload: _Payload, ctx: Any, /) -> _Result: ...


class _TakesPayload(Protocol[_Payload, _Result]):
    def handle(self, payload: _Payload, /) -> _Result: ...


HandlerModule: TypeAlias = _TakesContext[P, R] | _TakesPayload[P, R]
"""The module of a handler, as in `from jobs import invoice`. The name of its file is the job type."""

TypeName: TypeAlias = str | JobType[P] | HandlerModule[P, Any]

# No payload is such a function. It makes mypy infer `P` from the job type, and so accept a literal for a TypedDict.
Payload: TypeAlias = P | None | Callable[[P], NoReturn]


def job_type_of(type: TypeName[P]) -> JobType[P]:
    """Raises `TypeError` if `type` doesn't name a job type."""
    if isinstance(type, JobType):
        return type
    if isinstance(type, ModuleType) and hasattr(type, "handle"):
        return _of_module(type)
    raise TypeError(f"{type!r} is not a job type: expected its name, a JobType, or the module of its handler")


def name_of(type: TypeName[Any]) -> str:
    return type if isinstance(type, str) else job_type_of(type).name


@functools.cache
def _of_module(module: ModuleType) -> JobType[Any]:
    return JobType(Path(str(module.__file__)).stem, payload_type(module.handle))

"""Encodes payloads, results and step values as JSON. `payload.py` reads all of these types back."""

import dataclasses
import inspect
import json
import math
from collections.abc import Iterator, Mapping
from datetime import UTC, date, datetime, time
from decimal import Decimal
from enum import Enum
from typing import Any
from uuid import UUID

from ..errors import EncodingError

_ERRORS = (TypeError, ValueError, LookupError, OverflowError, RecursionError)


class Confidential(bytes):
    """JSON that may contain secrets. Its `repr` hides them from tools that log the variables of a traceback."""

    def __repr__(self) -> str:
        return f"<{len(self)} confidential bytes>"


class UnfinishedValue(EncodingError):
    """A value can't be encoded, because it stands for work that may not have been done."""


class _Unsupported(TypeError):
    path = ""


class _Unfinished(_Unsupported):
    pass


def to_json(value: object, name: str) -> str:
    """Returns compact JSON. Raises `EncodingError` with the path of the problem, which starts with `name`."""
    try:
        text = _dumps(value)
    except _ERRORS:
        text = _convert_and_dump(value, name)
    # Lone surrogates, as in undecodable file names, can only be written as escapes.
    return text if text.isascii() else text.encode(errors="backslashreplace").decode()


def encode(value: object, name: str) -> bytes:
    """Like `to_json`, in UTF-8."""
    return to_json(value, name).encode()


def printable(text: str) -> str:
    """Replaces lone surrogates, which the host doesn't accept in a name, a log line or an error."""
    return text if text.isascii() else text.encode(errors="replace").decode()


def replacement_of(value: Any) -> Any:
    """Returns what stands for a value that JSON doesn't have. Its members may need replacing too."""
    match value:
        case Enum():
            return value.value
        case datetime() if value.utcoffset() is not None:
            utc = value.astimezone(UTC).replace(tzinfo=None)
            return utc.isoformat(timespec="microseconds" if utc.microsecond % 1000 else "milliseconds") + "Z"
        case date() | time():
            return value.isoformat()
        case UUID():
            return str(value)
        case Decimal() if value.is_finite():
            return format(value, "f") if abs(value.adjusted()) < 100 else str(value)
        case float() | Decimal():
            raise _Unsupported(f"it is {value}; use None or a string")
        case Mapping():
            return dict(value)
        case set() | frozenset():
            return list(value)
        case bytes() | bytearray() | memoryview():
            raise _Unsupported("it is binary data; decode it, or encode it as Base64")
    if serializer := getattr(type(value), "__pydantic_serializer__", None):
        # A model is validated by its aliases.
        return serializer.to_python(value, mode="json", by_alias=True)
    if dataclasses.is_dataclass(type(value)):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if inspect.isgenerator(value) or inspect.isasyncgen(value):
        raise _Unfinished("it is a generator, whose code hasn't run; return a list instead of using `yield`")
    is_lazy = inspect.isawaitable(value) or inspect.isroutine(value) or isinstance(value, Iterator)
    kind = _Unfinished if is_lazy else _Unsupported
    raise kind(f"its type is {type(value).__qualname__}; convert it to a dict, list, str or number")


_dumps = json.JSONEncoder(allow_nan=False, default=replacement_of, ensure_ascii=False, separators=(",", ":")).encode


def _convert_and_dump(value: object, name: str) -> str:
    """The slow way, which also converts keys such as UUIDs, and knows where a problem is."""
    try:
        return _dumps(_plain(value))
    except _Unsupported as error:
        kind = UnfinishedValue if isinstance(error, _Unfinished) else EncodingError
        raise kind(f"{name}{error.path} can't be encoded as JSON: {error}") from None
    except RecursionError:
        raise EncodingError(f"{name} can't be encoded as JSON: it contains itself, or is nested too deeply") from None
    except _ERRORS as error:
        raise EncodingError(f"{name} can't be encoded as JSON: {error}") from error


def _plain(value: Any) -> Any:
    match value:
        case None | str() | int():
            return value
        case float() if math.isfinite(value):
            return value
        case dict():
            return {_key(key): _member(key, member) for key, member in value.items()}
        case list() | tuple():
            return [_member(index, item) for index, item in enumerate(value)]
    return _plain(replacement_of(value))


def _key(key: object) -> Any:
    name = _member(key, key)
    if isinstance(name, (list, dict)):
        raise _Unsupported(f"it has the key {key!r}; use strings as keys")
    return name


def _member(key: object, value: object) -> Any:
    try:
        return _plain(value)
    except _Unsupported as error:
        error.path = (f".{key}" if isinstance(key, str) and key.isidentifier() else f"[{key!r}]") + error.path
        raise

"""Encodes payloads, results and step values as JSON, by the rules in clients/README.md."""

import dataclasses
import json
import math
from collections.abc import Mapping
from datetime import date, datetime, timezone
from decimal import Decimal
from enum import Enum
from typing import Any
from uuid import UUID

from .errors import EncodingError

_dumps = json.JSONEncoder(ensure_ascii=False, check_circular=False, separators=(",", ":")).encode


class Confidential(bytes):
    """JSON that may contain secrets. Its `repr` hides them from tools that log the variables of a traceback."""

    def __repr__(self) -> str:
        return f"<{len(self)} confidential bytes>"


def encode(value: object, name: str) -> bytes:
    """Returns compact JSON in UTF-8. Raises `EncodingError` with the path of the problem, which starts with `name`."""
    try:
        return _dumps(_plain(value)).encode()
    except _Unsupported as error:
        raise EncodingError(f"{name}{error.path} can't be encoded as JSON: {error}") from None
    except RecursionError:
        raise EncodingError(f"{name} can't be encoded as JSON: it contains itself, or is nested too deeply") from None
    except (ValueError, LookupError, OverflowError) as error:
        raise EncodingError(f"{name} can't be encoded as JSON: {error}") from error


def printable(text: str) -> str:
    """Replaces lone surrogates, so that a log line or an error message can always be sent."""
    return text.encode(errors="replace").decode()


class _Unsupported(Exception):
    path = ""


def _plain(value: Any) -> Any:
    """Converts a value to the types that JSON has."""
    match value:
        case Enum():
            return _plain(value.value)
        case str():
            if not value.isascii() and printable(value) != value:
                raise _Unsupported("it contains a lone surrogate; decode the text with errors='replace'")
            return value
        case None | int():
            return value
        case float() if math.isfinite(value):
            return value
        case Mapping():
            return _object(value)
        case list() | tuple():
            return [_member(index, item) for index, item in enumerate(value)]
        case datetime():
            return _instant(value)
        case date() | UUID():
            return str(value)
        case Decimal() if value.is_finite():
            return format(value, "f") if abs(value.adjusted()) < 100 else str(value)
        case float() | Decimal():
            raise _Unsupported(f"it is {value}; use None or a string")
        case set() | frozenset():
            raise _Unsupported("it is a set; use a list, such as sorted(value)")
        case bytes() | bytearray() | memoryview():
            raise _Unsupported("it is binary data; decode it, or encode it as Base64")
    if dataclasses.is_dataclass(type(value)):
        return _object({field.name: getattr(value, field.name) for field in dataclasses.fields(value)})
    if hasattr(type(value), "model_dump"):
        return _plain(value.model_dump(by_alias=True, round_trip=True))
    raise _Unsupported(f"its type is {type(value).__qualname__}; convert it to a dict, list, str or number")


def _object(mapping: Mapping[Any, Any]) -> dict[str, Any]:
    members = {}
    for key, value in mapping.items():
        name = _member(key, key)
        if isinstance(name, (list, dict)):
            raise _Unsupported(f"it has the key {key!r}; use strings as keys")
        if not isinstance(name, str):
            name = _dumps(name)
        if name in members:
            raise _Unsupported(f"two of its keys both become {name!r}; use strings as keys")
        members[name] = _member(key, value)
    return members


def _member(key: object, value: object) -> Any:
    try:
        return _plain(value)
    except _Unsupported as error:
        error.path = (f".{key}" if isinstance(key, str) and key.isidentifier() else f"[{key!r}]") + error.path
        raise


def _instant(value: datetime) -> str:
    if value.utcoffset() is None:
        raise _Unsupported(
            "it is a datetime without a time zone; set tzinfo, such as timezone.utc, or call astimezone() on local time"
        )
    utc = value.astimezone(timezone.utc).replace(tzinfo=None)
    return utc.isoformat(timespec="microseconds" if utc.microsecond % 1000 else "milliseconds") + "Z"

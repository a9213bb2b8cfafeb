"""Turns an exception, with the values in its attributes, into JSON of a limited size. `rebuild` turns it back.

A string, a finite number, a boolean or None stands for itself. Anything else is a dict with a `kind`, and with `text`
or with `items` and their `keys`. An empty dict stands for a value that wasn't stored.

The Python client links to this file, so it also runs in workers.
"""

import json
import math
import re
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import date, datetime
from decimal import Decimal
from enum import Enum
from itertools import count
from types import MemberDescriptorType
from typing import Any
from uuid import UUID

# The most characters of a text.
MAX_TEXT = 1000

# The most values that are read in one attribute of an exception, and how deeply they may be nested.
MAX_VALUES = 1000
MAX_DEPTH = 10

# How deeply instances of classes may be nested. Further in, they are usually sockets and clients.
MAX_INSTANCE_DEPTH = 2

# An HTTP client's error usually contains the request, with its credentials.
_SECRET_KEY = re.compile(r"authorization|cookie|password|api[-_]?key|^auth$|(access|auth|security)[-_]?token", re.I)

# Reading a property can have effects, so only these of the responses of requests, httpx and `ctx.http` are stored.
_RESPONSE_PROPERTIES = (
    "is_client_error",
    "is_error",
    "is_server_error",
    "is_success",
    "ok",
    "reason_phrase",
    "retry_after",
    "status",
    "url",
)

_DROPPED: dict[str, Any] = {}


class StandIn:
    """Takes the place of a value in a rebuilt exception. If that fails another step, the snapshot is stored again."""

    __slots__ = ("_snapshot",)
    _snapshot: dict[str, Any]


@dataclass(frozen=True)
class _Position:
    # The ids of the values that contain this one.
    ancestors: tuple[int, ...]
    # How many of them are instances of classes other than exceptions.
    instances: int
    # Counts the values that have been read.
    counter: "count[int]"


def snapshot_json(error: BaseException, max_bytes: int) -> str:
    """Returns a snapshot of `error` as JSON of at most `max_bytes`. The largest values are dropped first."""
    return _to_json(_shrink(_take(error, _Position((), 0, count())), max_bytes))


def text_of(value: object) -> str:
    try:
        return str(value)[:MAX_TEXT]
    except Exception:
        return ""


def members_of(error: BaseException) -> Sequence[BaseException]:
    """Returns the exceptions of a group. Python 3.10 has groups only as a package, so this goes by the class's name."""
    is_group = any(base.__name__ == "BaseExceptionGroup" for base in type(error).__mro__)
    return getattr(error, "exceptions", ()) if is_group else ()


def _take(value: Any, position: _Position) -> Any:
    is_over_budget = next(position.counter) > MAX_VALUES
    if isinstance(value, StandIn):
        return value._snapshot
    if isinstance(value, Enum):
        return {"kind": "enum", "class": [type(value).__module__, type(value).__qualname__], "text": value.name}
    if isinstance(value, str):
        return value[:MAX_TEXT]
    if value is None or isinstance(value, int) or (isinstance(value, float) and math.isfinite(value)):
        return value
    if isinstance(value, bytes):
        return {"kind": "bytes", "text": value[:MAX_TEXT].decode("latin-1")}
    for kind in (float, Decimal, UUID, datetime, date):
        if isinstance(value, kind):
            return {"kind": kind.__name__, "text": str(value)}

    if is_over_budget or id(value) in position.ancestors or len(position.ancestors) >= MAX_DEPTH:
        return _DROPPED
    try:
        return _take_container(value, replace(position, ancestors=(*position.ancestors, id(value))))
    except Exception:
        return _DROPPED


def _take_container(value: Any, position: _Position) -> dict[str, Any]:
    if isinstance(value, BaseException):
        return _take_error(value, position)
    if isinstance(value, (list, tuple, set, Mapping)) and len(value) > MAX_VALUES:
        return _DROPPED
    for kind in (list, tuple, set):
        if isinstance(value, kind):
            return {"kind": kind.__name__, "items": [_take(item, position) for item in value]}
    if isinstance(value, Mapping):
        if not all(isinstance(key, (str, int)) for key in value):
            return _DROPPED
        return {"kind": "headers" if _ignores_case(value) else "dict", **_take_entries(value.items(), position)}

    if callable(value) or position.instances >= MAX_INSTANCE_DEPTH:
        return _DROPPED
    entries = _take_entries(_attributes_of(value).items(), replace(position, instances=position.instances + 1))
    # Only a value without attributes, such as a URL or a path, is known not to show a secret in its text.
    has_own_text = any("__str__" in vars(base) for base in type(value).__mro__[:-1])
    text = text_of(value) if has_own_text and not entries["keys"] else None
    return {"kind": "object", "is_true": bool(value), "has_text": has_own_text, "text": text, **entries}


def _take_error(error: BaseException, position: _Position) -> dict[str, Any]:
    fields = {**_slots_of(error), **vars(error), "args": error.args}
    if members := members_of(error):
        fields["args"] = (error.args[0], list(members))
    if error.__cause__ is not None:
        fields["__cause__"] = error.__cause__
    if hasattr(error, "from_exception_data"):
        fields["__pydantic__"] = _validation_errors(error)

    items = []
    for name, value in fields.items():
        # An attribute with a large graph of objects must not use up the budget of the next one.
        counter = count() if len(position.ancestors) == 1 else position.counter
        items.append(_take_field(name, value, replace(position, counter=counter)))
    bases = [base for base in type(error).__mro__ if issubclass(base, BaseException)]
    classes = [[base.__module__, base.__qualname__] for base in bases]
    return {"kind": "error", "classes": classes, "text": text_of(error), "keys": list(fields), "items": items}


def _validation_errors(error: Any) -> list[Any] | None:
    """pydantic's `ValidationError` has its state in native code."""
    try:
        return [error.title, error.errors(include_url=False)]
    except LookupError:
        # The error is itself a replay, whose list wasn't stored.
        return None


def _take_entries(entries: Iterable[tuple[Any, Any]], position: _Position) -> dict[str, Any]:
    pairs = list(entries)
    return {"keys": [key for key, _ in pairs], "items": [_take_field(key, value, position) for key, value in pairs]}


def _take_field(name: object, value: Any, position: _Position) -> Any:
    can_be_secret = value is not None and not issubclass(type(value), (int, float))
    return _DROPPED if can_be_secret and _SECRET_KEY.search(str(name)) else _take(value, position)


def _ignores_case(mapping: Mapping[Any, Any]) -> bool:
    keys = [key for key in mapping if isinstance(key, str) and key.swapcase() != key]
    return not isinstance(mapping, dict) and all(key.swapcase() in mapping for key in keys)


def _attributes_of(value: Any) -> dict[str, Any]:
    own = {**_slots_of(value), **getattr(value, "__dict__", {})}
    attributes = {name: each for name, each in own.items() if not name.startswith("_")}
    # Wrappers such as Stripe's objects present the entries of a dict as attributes.
    if hasattr(type(value), "__getattr__") and isinstance(own.get("_data"), dict):
        attributes.update(own["_data"])
    if "status_code" in attributes:
        has_body = isinstance(own.get("_content", own.get("content")), bytes)
        for name in (*_RESPONSE_PROPERTIES, *(("text",) if has_body else ())):
            with suppress(Exception):
                attributes[name] = getattr(value, name)
    return attributes


def _slots_of(value: Any) -> dict[str, Any]:
    """Returns the attributes that aren't in `__dict__`, such as the `filename` of an `OSError`."""
    slots = {}
    for base in type(value).__mro__:
        for name, member in vars(base).items():
            if isinstance(member, MemberDescriptorType) and not name.startswith("__"):
                slots[name] = getattr(value, name, None)
    # A group's constructor sets these from its arguments.
    skipped = ("exceptions", "message") if isinstance(value, BaseException) and members_of(value) else ()
    return {name: each for name, each in slots.items() if each is not None and name not in skipped}


def _shrink(snapshot: Any, max_bytes: float) -> Any:
    """Shares `max_bytes` equally among the items of `snapshot`. What a small item leaves goes to the larger ones."""
    if _size_of(snapshot) <= max_bytes:
        return snapshot
    if not isinstance(snapshot, dict) or "items" not in snapshot:
        return _DROPPED

    items = [_DROPPED for _ in snapshot["items"]]
    spare = max_bytes - _size_of({**snapshot, "items": items})
    if spare < 0:
        return _DROPPED
    by_size = sorted(enumerate(snapshot["items"]), key=lambda entry: _size_of(entry[1]))
    for done, (index, item) in enumerate(by_size):
        items[index] = _shrink(item, _size_of(_DROPPED) + spare / (len(items) - done))
        spare -= _size_of(items[index]) - _size_of(_DROPPED)
    return {**snapshot, "items": items}


def _size_of(snapshot: Any) -> int:
    return len(_to_json(snapshot))


def _to_json(snapshot: Any) -> str:
    return json.dumps(snapshot, separators=(",", ":"))

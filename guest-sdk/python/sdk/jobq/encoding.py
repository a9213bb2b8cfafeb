"""JSON of results, step values, request bodies and the payloads of follow-up jobs."""

import dataclasses
import datetime
import decimal
import enum
import inspect
import json
import uuid
from typing import Any

from .answers import Fatal


def default(value: object) -> object:
    """What stands for a value that JSON doesn't have. The payload reader reads all of these back."""
    match value:
        case enum.Enum():
            return value.value
        case datetime.datetime() | datetime.date() | datetime.time():
            return value.isoformat()
        case decimal.Decimal() | uuid.UUID():
            return str(value)
        case set() | frozenset():
            return list(value)
    if serializer := getattr(type(value), "__pydantic_serializer__", None):
        # A model is validated by its aliases.
        return serializer.to_python(value, mode="json", by_alias=True)
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    raise TypeError(f"a value of type {type(value).__qualname__} isn't JSON")


def stored_default(value: object) -> object:
    """Like `default`, but writes instants in UTC, as the clients do."""
    if isinstance(value, datetime.datetime) and value.utcoffset() is not None:
        utc = value.astimezone(datetime.timezone.utc).replace(tzinfo=None)
        return utc.isoformat(timespec="microseconds" if utc.microsecond % 1000 else "milliseconds") + "Z"
    return default(value)


encode = json.JSONEncoder(allow_nan=False, default=stored_default, ensure_ascii=False).encode
encode_compact = json.JSONEncoder(allow_nan=False, default=default, ensure_ascii=False, separators=(",", ":")).encode


def to_json(value: Any, what: str) -> str:
    """JSON text. Raises TypeError if the value isn't JSON; NaN and Infinity aren't. The message starts with `what`."""
    try:
        text = encode(value)
    except (TypeError, ValueError, LookupError, RecursionError) as error:
        # Since Python 3.13, the notes say where it is.
        where = "".join(f", {note}" for note in reversed(getattr(error, "__notes__", [])))
        raise TypeError(f"{what} isn't JSON: {error}{where}") from None
    # Lone surrogates, as in undecodable file names, can only be written as escapes.
    return text if text.isascii() else text.encode(errors="backslashreplace").decode()


def step_value_to_json(step: str, value: object) -> str:
    """Raises Fatal if the value can't be stored, because another try would repeat the step's effects for nothing."""
    if inspect.isawaitable(value):
        if inspect.iscoroutine(value):
            value.close()
        # A later attempt doesn't call the function, so it couldn't tell that the caller awaits the step.
        raise Fatal(
            f"step `{step}` returned something that must be awaited; pass an `async def` function that awaits it, "
            "not a lambda, and await the step"
        )
    try:
        return to_json(value, f"the value of step `{step}`")
    except TypeError as error:
        raise Fatal(str(error)) from None

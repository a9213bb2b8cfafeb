"""pydantic reads a JSON number as a float, even for a Decimal field. This detects the digits that it loses."""

import dataclasses
import json
import re
from collections import defaultdict, deque
from collections.abc import Iterator, Mapping
from decimal import Decimal

# A float keeps 15 significant digits.
_LONG_NUMBER = re.compile(r"[\d.]{16}")


def refuse_rounding(text: str, payload: object) -> None:
    """Raises `ValueError` if a Decimal in `payload`, which was parsed from `text`, is a rounded number of that JSON."""
    if not _LONG_NUMBER.search(text):
        return
    numbers: dict[float, list[str]] = defaultdict(list)
    json.loads(text, parse_float=lambda number: numbers[float(number)].append(number))
    for decimal in _decimals(payload):
        sources = numbers[float(decimal)]
        if sources and decimal not in map(Decimal, sources):
            raise ValueError(f"pydantic would round the number {sources[0]}; send it as a string")


def _decimals(value: object) -> Iterator[Decimal]:
    if isinstance(value, Decimal):
        yield value
    for part in _parts(value):
        yield from _decimals(part)


def _parts(value: object) -> list[object]:
    if isinstance(value, Mapping):
        return list(value.values())
    if isinstance(value, (list, tuple, set, frozenset, deque)):
        return list(value)
    if dataclasses.is_dataclass(value):
        return [getattr(value, field.name, None) for field in dataclasses.fields(value)]
    if hasattr(type(value), "__pydantic_validator__"):
        return [vars(value), getattr(value, "__pydantic_extra__", None)]
    return []

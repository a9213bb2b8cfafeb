"""pydantic reads a JSON number as a float, even for a Decimal field. This detects the digits that it would lose."""

import json
from collections.abc import Mapping
from decimal import Decimal


def has_decimal(schema: object) -> bool:
    """Whether a core schema of pydantic contains a Decimal."""
    if isinstance(schema, Mapping):
        return schema.get("type") == "decimal" or any(has_decimal(part) for part in schema.values())
    if isinstance(schema, (list, tuple)):
        return any(has_decimal(part) for part in schema)
    return False


def refuse_rounding(text: bytes | str) -> None:
    """Raises `ValueError` if the JSON text contains a number that a float can't hold."""
    json.loads(text, parse_float=_check_number)


def _check_number(number: str) -> None:
    if Decimal(number) != Decimal(repr(float(number))):
        raise ValueError(f"pydantic would round the number {number}; send it as a string")

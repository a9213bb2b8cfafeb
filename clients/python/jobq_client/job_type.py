"""Job types with typed payloads."""

from typing import Any, Generic

import msgspec
from typing_extensions import TypeVar

from .errors import EncodingError
from .rounding import refuse_rounding

P = TypeVar("P", default=Any)


class JobType(Generic[P]):
    """The name of a job type together with the type of its payload: `INVOICE = JobType("invoice", Invoice)`.

    Use it in place of the name, and type checkers verify both `enqueue` and the handler. `payload` can be a dataclass,
    a `TypedDict`, a pydantic model, or any other type that msgspec decodes.
    """

    def __init__(self, name: str, payload: type[P]) -> None:
        self.name = name
        self.payload = payload
        validator = getattr(payload, "__pydantic_validator__", None)
        self._decode = validator.validate_json if validator else msgspec.json.Decoder(payload, dec_hook=_nested).decode

    def decode(self, text: bytes | str) -> P:
        """Parses and validates a payload. Raises `EncodingError` if it doesn't match."""
        try:
            payload: P = self._decode(text)
            refuse_rounding(text if isinstance(text, str) else text.decode(), payload)
        except (ValueError, msgspec.MsgspecError) as error:
            raise EncodingError(f"invalid payload for `{self.name}`: {error}") from None
        return payload


def name_of(type: str | JobType) -> str:
    return type.name if isinstance(type, JobType) else type


def _nested(kind: Any, value: object) -> object:
    """Decodes a pydantic model inside a type that msgspec decodes."""
    if not hasattr(kind, "model_validate_json"):
        raise TypeError(f"{kind} can't be decoded from JSON; use a dataclass, a TypedDict or a pydantic model")
    return kind.model_validate_json(msgspec.json.encode(value))

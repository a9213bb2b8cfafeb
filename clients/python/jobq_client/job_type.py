"""Job types with typed payloads."""

import functools
from typing import Any, Generic

import msgspec
from typing_extensions import TypeVar

from .errors import EncodingError
from .rounding import has_decimal, refuse_rounding

P = TypeVar("P", default=Any)


class JobType(Generic[P]):
    """The name of a job type together with the type of its payload: `INVOICE = JobType("invoice", Invoice)`.

    Use it in place of the name, and type checkers verify both `enqueue` and the handler. `payload` can be a dataclass,
    a `TypedDict`, a pydantic model, or any other type that msgspec decodes.
    """

    def __init__(self, name: str, payload: type[P]) -> None:
        self.name = name
        self.payload = payload
        if not _is_model(payload):
            # Fails now, not in the first job, if msgspec can't decode this type.
            msgspec.json.Decoder(payload)

    def decode(self, text: bytes | str) -> P:
        """Parses and validates a payload. Raises `EncodingError` if it doesn't match."""
        models: set[Any] = set()

        def decode_nested(model: Any, value: object) -> object:
            if not _is_model(model):
                raise TypeError(f"{model} can't be decoded from JSON; use a dataclass, a TypedDict or a pydantic model")
            return decode_model(model, msgspec.json.encode(value))

        def decode_model(model: Any, json: bytes | str) -> Any:
            models.add(model)
            return model.__pydantic_validator__.validate_json(json)

        payload: P
        try:
            if _is_model(self.payload):
                payload = decode_model(self.payload, text)
            else:
                payload = msgspec.json.decode(text, type=self.payload, dec_hook=decode_nested)
            if any(_model_has_decimal(model) for model in models):
                refuse_rounding(text)
        except (ValueError, msgspec.MsgspecError) as error:
            raise EncodingError(f"invalid payload for `{self.name}`: {error}") from None
        return payload


def _is_model(kind: object) -> bool:
    return hasattr(kind, "__pydantic_validator__")


@functools.cache
def _model_has_decimal(model: Any) -> bool:
    return has_decimal(model.__pydantic_core_schema__)

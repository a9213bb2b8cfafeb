"""Deployments to be sent."""

from base64 import b64encode
from collections.abc import Mapping
from typing import Any, Literal

from ..values.encoding import Confidential, encode
from .deployment import Language

Secrets = Mapping[str, str | Literal[True]]


def encode_deployment(
    source: str | bytes, language: Language, settings: Mapping[str, Any] | None, secrets: Secrets | None
) -> Confidential:
    """Returns a deployment as the HTTP API takes it."""
    fields: dict[str, object] = {"language": language, **_code(source)}
    if settings is not None:
        fields["settings"] = settings
    if secrets is not None:
        _check_secrets(secrets)
        fields["secrets"] = secrets
    return Confidential(encode(fields, "deployment"))


def _code(source: str | bytes) -> dict[str, str]:
    if isinstance(source, str):
        return {"source": source}
    if isinstance(source, bytes):
        return {"source_base64": b64encode(source).decode()}
    raise TypeError(f"`source` has the type {type(source).__name__}: expected the code itself, as str or bytes")


def _check_secrets(secrets: Secrets) -> None:
    """The errors name types rather than values, which may be secret."""
    if not isinstance(secrets, Mapping):
        raise TypeError(f"`secrets` has the type {type(secrets).__name__}: expected a dict")
    for name in secrets:
        if secrets[name] is not True and not isinstance(secrets[name], str):
            kind = type(secrets[name]).__name__
            raise TypeError(f"`secrets.{name}` has the type {kind}: expected a string, or True to keep its value")

"""Deployments as returned by the daemon."""

from dataclasses import dataclass
from datetime import datetime
from typing import Any, Literal

Language = Literal["js", "ts", "python", "wasm"]


@dataclass(frozen=True)
class DeployedType:
    """A job type and one of its versions."""

    type: str
    version: int
    """Counted from 1."""
    digest: str
    """Identifies the code, the settings and the secrets together. Pass it as `if_match`."""


@dataclass(frozen=True)
class DeployedVersion(DeployedType):
    """One version of a deployed job type."""

    language: Language | None
    """`None` for an external type."""
    code_sha256: str | None
    """`None` for an external type."""
    code_bytes: int
    settings: dict[str, Any]
    """As they were deployed."""
    secrets: list[str]
    """The names of the secrets. Their values can't be read."""
    deployed_at: datetime
    deployed_by: str
    """The token and the address that deployed it. Empty after a dry run."""


@dataclass(frozen=True)
class Deployment(DeployedVersion):
    """The newest version of a job type, with its script."""

    source: str | None
    """`None` if the code isn't text, or is larger than 1 MiB."""


@dataclass(frozen=True)
class DeployResult(DeployedVersion):
    """The newest version of a job type after a deployment or, after a dry run, what it would be."""

    changes: list[str]
    """What differs from the previous version: `code`, `settings.KEY` and `secrets.NAME`. Empty if nothing does."""

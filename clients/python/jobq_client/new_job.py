"""Jobs to be enqueued."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import TYPE_CHECKING, Any, TypedDict

from .duration import Duration, milliseconds

if TYPE_CHECKING:
    from typing_extensions import Unpack  # known to every type checker; not needed to run


class JobOptions(TypedDict, total=False):
    """The options of a new job. Without one, the settings of its type apply."""

    in_: Duration
    """Start this much later."""
    at: datetime
    """Start at this time. A time without a zone is local."""
    priority: int
    """Higher runs first: -32768 to 32767."""
    max_attempts: int
    timeout: Duration
    """Time limit of each attempt."""
    key: str
    """Unique key: while an unfinished job of this type holds it, nothing is added."""
    replace: bool
    """Take the place of the job that waits with this key."""
    max_wait: Duration
    """With `replace`: start at the latest this long after the job was first enqueued."""
    unique_for: Duration
    """Hold the key this long, even if the job completes before."""
    group: str
    """Jobs of a type take turns by group."""
    tags: Mapping[str, str]
    """Names with values, by which the job can be found."""
    start_within: Duration
    """Cancel the job if it hasn't started this long after it is due."""
    after: Sequence[str]
    """Start when the jobs with these ids have completed."""
    after_settled: Sequence[str]
    """Start when the jobs with these ids have ended, however they did."""
    traceparent: str
    """Continue this trace (W3C Trace Context)."""


class NewJob:
    """One of many jobs for `Client.enqueue_many`. Later ones can refer to its `ref` in `after` and `after_settled`."""

    def __init__(
        self, type: str, payload: Any = None, *, ref: str | None = None, **options: Unpack[JobOptions]
    ) -> None:
        unknown = options.keys() - JobOptions.__annotations__.keys()
        if unknown:
            raise TypeError(f"a job has no option {', '.join(sorted(unknown))}")
        self.fields: dict[str, Any] = {"type": type}
        if payload is not None:
            self.fields["payload"] = payload
        if ref is not None:
            self.fields["ref"] = ref
        for name, value in options.items():
            if value is not None:
                self.fields[name.rstrip("_")] = _json(name, value)


_DURATIONS = {"in_", "timeout", "max_wait", "unique_for", "start_within"}


def _json(name: str, value: Any) -> Any:
    if name in _DURATIONS:
        return f"{milliseconds(value)}ms"
    if isinstance(value, datetime):
        return value.astimezone().isoformat(timespec="milliseconds")
    if isinstance(value, str) and name in ("after", "after_settled"):
        return [value]
    return value

"""Schedules, which enqueue recurring jobs."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Literal, TypedDict

from ..values.duration import Duration, milliseconds
from ..values.encoding import encode
from ..values.job_type import P, Payload, TypeName, name_of
from ..values.new_job import encode_payload
from .job import parse_stored


class ScheduleOptions(TypedDict, total=False):
    """When a schedule enqueues its jobs. Either `cron` or `every` is required."""

    cron: str
    """A cron expression, such as `0 3 * * *`."""
    every: Duration
    """An interval."""
    zone: str
    """The time zone of `cron`, such as `Europe/Madrid`. Defaults to UTC."""
    missed: Literal["last", "all", "skip"]
    """Which missed occurrences are enqueued. Defaults to `last`."""
    overlap: Literal["allow", "skip"]
    """Whether a job is enqueued while an earlier one is unfinished. Defaults to `allow`."""
    jitter: Duration
    """The maximum random delay of each job."""


_DURATIONS = {"every", "jitter"}


@dataclass(frozen=True)
class Schedule:
    """A schedule as returned by the daemon."""

    name: str
    type: str
    payload: Any
    upcoming: list[datetime]
    """The next five occurrences. Empty if the schedule is paused."""
    raw: Mapping[str, Any] = field(repr=False)
    """The full response, including `cron`, `every_ms`, `zone` and `paused_at`."""

    @classmethod
    def from_json(cls, raw: Mapping[str, Any]) -> "Schedule":
        upcoming = [datetime.fromisoformat(instant) for instant in raw["upcoming"]]
        return cls(raw["name"], raw["type"], parse_stored(raw["payload"]), upcoming, raw)


def encode_schedule(type: TypeName[P], payload: Payload[P], options: Mapping[str, Any]) -> bytes:
    """Returns a schedule as the HTTP API takes it."""
    if unknown := options.keys() - ScheduleOptions.__annotations__.keys():
        expected = ", ".join(ScheduleOptions.__annotations__)
        raise TypeError(f"a schedule has no option {', '.join(sorted(unknown))}: expected one of {expected}")
    fields = {"type": name_of(type)}
    for name, value in options.items():
        if value is not None:
            fields[name] = f"{milliseconds(value)}ms" if name in _DURATIONS else value
    return b'%s,"payload":%s}' % (encode(fields, "schedule")[:-1], encode_payload(type, payload))

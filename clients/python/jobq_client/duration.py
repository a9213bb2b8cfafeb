"""Durations: seconds, a `timedelta`, or text such as `"90s"`, `"1h 30m"` and `"7d"`."""

import re
from datetime import timedelta

Duration = float | timedelta | str

_UNITS = {"ms": 0.001, "s": 1, "m": 60, "h": 3600, "d": 86_400, "w": 604_800}
_PART = re.compile(r"(\d+(?:\.\d+)?)\s*(ms|[smhdw])\s*")


def seconds(duration: Duration) -> float:
    """Raises `ValueError` if it is negative or isn't a duration."""
    if isinstance(duration, timedelta):
        value = duration.total_seconds()
    elif isinstance(duration, str):
        if not re.fullmatch(rf"\s*({_PART.pattern})+", duration):
            raise ValueError(f'{duration!r} is not a duration: expected one such as "10s", "1h 30m" or "7d"')
        value = sum(float(number) * _UNITS[unit] for number, unit in _PART.findall(duration))
    elif isinstance(duration, bool):
        raise ValueError(f'{duration!r} is not a duration: expected seconds, a timedelta, or text such as "10s"')
    else:
        value = float(duration)
    if not 0 <= value < float("inf"):
        raise ValueError(f"{duration!r} is not a duration: expected at least 0")
    return value


def milliseconds(duration: Duration) -> int:
    return round(seconds(duration) * 1000)

"""Durations: seconds, a `timedelta`, or text such as `"90s"`, `"1h 30m"` and `"7d"`."""

import math
import re
from datetime import timedelta

Duration = float | timedelta | str

_UNITS = {"ms": 0.001, "s": 1, "m": 60, "min": 60, "h": 3600, "d": 86_400, "w": 604_800}
_PART = re.compile(r"(\d+(?:\.\d+)?)\s*(ms|min|[smhdw])\s*")
_WHOLE = re.compile(rf"\s*({_PART.pattern})+")

# A thousand years, which keeps a delay within the 64 bits of the contract.
_MAX_SECONDS = 1000 * 366 * 86_400.0


def seconds(duration: Duration) -> float:
    """Raises `ValueError` unless it is a duration.

    A negative one is 0, so that a handler can sleep until a time that has passed.
    """
    if isinstance(duration, timedelta):
        value = duration.total_seconds()
    elif isinstance(duration, str) and _WHOLE.fullmatch(duration):
        value = sum(float(number) * _UNITS[unit] for number, unit in _PART.findall(duration))
    elif isinstance(duration, (str, bool)):
        value = math.nan
    else:
        value = float(duration)
    if not math.isfinite(value):
        raise ValueError(f'{duration!r} is not a duration: expected seconds, a timedelta, or text such as "1h 30m"')
    return min(max(0.0, value), _MAX_SECONDS)


def milliseconds(duration: Duration) -> int:
    """Like `seconds`, but in whole milliseconds, rounded up."""
    return math.ceil(round(seconds(duration) * 1000, 3))

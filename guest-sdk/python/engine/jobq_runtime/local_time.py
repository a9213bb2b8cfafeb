"""Makes local time follow the variable TZ. WASI's C library knows only UTC."""

import array
import functools
import io
import os
import struct
import time
from datetime import UTC, datetime
from typing import NamedTuple
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

import _libc_hooks

from . import sealed

UTC_NAMES = {"", "UTC", "UTC0", "Etc/UTC"}

# In seconds.
DAY = 86_400
YEAR = 365 * DAY + DAY // 4

# The instants that `datetime` can convert to any zone.
EARLIEST = int(datetime(1, 1, 3, tzinfo=UTC).timestamp())
LATEST = int(datetime(9999, 12, 29, tzinfo=UTC).timestamp())

utc_mktime = time.mktime

# None means UTC.
zone: ZoneInfo | None = None


class Period(NamedTuple):
    """What local time is like between two transitions."""

    # In seconds east of UTC.
    offset: int
    is_dst: bool
    name: str


@functools.lru_cache(maxsize=4)
def period_at(instant: int) -> Period:
    local = datetime.fromtimestamp(min(max(instant, EARLIEST), LATEST), zone or UTC)
    return Period(int(local.utcoffset().total_seconds()), bool(local.dst()), local.tzname())


@functools.cache
def c_string(text: str) -> array.array:
    """The C library expects the name of a zone to stay valid, and the cache keeps it."""
    return array.array("B", text.encode() + b"\0")


def tzset() -> None:
    """Applies the variable TZ. Unlike the C library's function, it raises ValueError for a zone that it doesn't know."""
    global zone
    zone = parse(os.environ.get("TZ", ""))
    period_at.cache_clear()
    _libc_hooks.set_time_zone(zone is not None)

    # As CPython does, compare January with July.
    now = sealed.wall_clock // 10**9 if sealed.is_sealed else int(time.time())
    january = now // YEAR * YEAR
    standard, summer = sorted([period_at(january), period_at(january + YEAR // 2)])
    time.timezone = -standard.offset
    time.altzone = -summer.offset
    time.daylight = int(standard.offset != summer.offset)
    time.tzname = (standard.name, summer.name)


def parse(setting: str) -> ZoneInfo | None:
    """Accepts the name of a zone, the path of its file, or a rule as in POSIX, such as `CET-1CEST,M3.5.0,M10.5.0/3`."""
    name = setting.removeprefix(":")
    if name in UTC_NAMES:
        return None
    try:
        if name.startswith("/"):
            with open(name, "rb") as file:
                return ZoneInfo.from_file(file)
        return ZoneInfo(name) if os.path.isfile(f"/usr/share/zoneinfo/{name}") else zone_with_rule(name)
    except (OSError, ValueError, ZoneInfoNotFoundError):
        raise ValueError(f"TZ is {setting!r}, which is not a time zone; use a name such as Europe/Paris") from None


def zone_with_rule(rule: str) -> ZoneInfo:
    """Wraps the rule in a TZif file that has no transitions (RFC 9636)."""
    if not any(character.isdigit() for character in rule):
        raise ValueError("the rule has no offset")
    # The header counts one type of local time, with an empty name.
    block = struct.pack(">4s1s15x6l", b"TZif", b"2", 0, 0, 0, 0, 1, 1) + bytes(7)
    return ZoneInfo.from_file(io.BytesIO(block + block + f"\n{rule}\n".encode()))


def mktime(moment: tuple, /) -> float:
    wall_time = utc_mktime(moment)
    return wall_time if zone is None else wall_time - offset_for(int(wall_time), is_dst=moment[8])


def offset_for(wall_time: int, is_dst: int) -> int:
    """Chooses the offset of a local time as glibc does. `is_dst` is negative if the caller doesn't know."""
    nearby = [period_at(wall_time - DAY), period_at(wall_time + DAY)]
    fitting = [period for period in nearby if period_at(wall_time - period.offset) == period] or nearby
    if is_dst < 0:
        return fitting[0].offset

    months = (period_at(wall_time + sign * months * 30 * DAY) for months in range(1, 13) for sign in (-1, 1))
    for period in (*fitting, *months):
        if period.is_dst == bool(is_dst):
            return period.offset
    # The zone has no such time, so assume the usual difference.
    return fitting[0].offset + (3600 if is_dst else -3600)


def install() -> None:
    time.tzset = staticmethod(tzset)
    time.mktime = staticmethod(mktime)
    _libc_hooks.callbacks.update(
        is_dst=lambda instant: period_at(instant).is_dst,
        utc_offset=lambda instant: period_at(instant).offset,
        zone_name_address=lambda instant: c_string(period_at(instant).name).buffer_info()[0],
    )

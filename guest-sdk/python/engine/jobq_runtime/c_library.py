"""Corrects the functions of WASI's C library that return a wrong result instead of an error."""

import _locale
import locale
import os
import re
import time

DIRECTIVE = re.compile(r"%([-_0^]?)(\d*[EO]?.?)", re.DOTALL)

# A directive that the C library may not know, or that depends on the time zone.
UNUSUAL = re.compile(r"%[^aAbBcCdDeFgGhHIjmMnprRStTuUVwWxXyY%]|%$")

# The extensions of glibc and macOS that WASI lacks, as the padding and the directive that they stand for.
HOURS = {"k": ("_", "H"), "l": ("_", "I")}

LOCALES = {"C", "POSIX", "C.UTF-8", "C.utf8"}

wasi_strftime, wasi_setlocale = time.strftime, _locale.setlocale


def strftime(format: str, moment: tuple | None = None, /) -> str:
    """The original returns "" if it doesn't know one of the directives, and knows no time zones."""
    moment = time.localtime() if moment is None else moment
    # This also checks the arguments.
    text = wasi_strftime(format, moment)
    if not UNUSUAL.search(format):
        return text
    return DIRECTIVE.sub(lambda match: expand(*match.groups(), moment), format)


def expand(flag: str, directive: str, moment: tuple) -> str:
    if flag == "^":
        return expand("", directive, moment).upper()
    if not directive:
        return f"%{flag}"
    if directive == "s":
        return str(int(time.mktime(moment)))
    if directive == "Z":
        return zone_name(moment)
    if directive == "P":
        return wasi_strftime("%p", moment).lower()
    if directive in HOURS:
        padding, directive = HOURS[directive]
        flag = flag or padding
    text = wasi_strftime(f"%{flag}{directive}", moment)
    if not text and directive != "z":
        raise ValueError(f"strftime's %{flag}{directive} is not available in the sandbox")
    return text


def zone_name(moment: tuple) -> str:
    if name := getattr(moment, "tm_zone", None):
        return name
    is_dst = moment[8]
    return "" if is_dst < 0 else time.tzname[is_dst > 0]


def setlocale(category: int, name: str | None = None, /) -> str:
    """The original accepts any name, and then formats as in the C locale."""
    # A query for all categories returns their names with semicolons, and callers pass that back.
    if name and not LOCALES.issuperset(name.split(";")):
        raise locale.Error(f"unsupported locale setting: {name} is not available in the sandbox; use Babel")
    return wasi_setlocale(category, name)


def times() -> os.times_result:
    """The original counts from when the engine was built."""
    elapsed = time.monotonic()
    return os.times_result((elapsed, 0.0, 0.0, 0.0, elapsed))


def install() -> None:
    time.strftime = staticmethod(strftime)
    # WASI has no clock for processor time.
    time.process_time = time.monotonic
    time.process_time_ns = time.monotonic_ns
    os.times = staticmethod(times)
    locale._setlocale = setlocale

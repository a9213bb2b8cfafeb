"""Corrects the functions of WASI's C library that return a wrong result instead of an error."""

import _locale
import locale
import re
import time

DIRECTIVE = re.compile(r"%([-_0^]?)(\d*[EO]?.?)", re.DOTALL)

# The extensions of glibc and macOS that WASI lacks, as the padding and the directive that they stand for.
HOURS = {"k": ("_", "H"), "l": ("_", "I")}

LOCALES = {"C", "POSIX", "C.UTF-8", "C.utf8"}

wasi_strftime, wasi_setlocale = time.strftime, _locale.setlocale


def strftime(format: str, moment: tuple | None = None, /) -> str:
    """The original returns "" if it doesn't know one of the directives."""
    moment = time.localtime() if moment is None else moment
    return wasi_strftime(format, moment) or DIRECTIVE.sub(lambda match: expand(*match.groups(), moment), format)


def expand(flag: str, directive: str, moment: tuple) -> str:
    if flag == "^":
        return expand("", directive, moment).upper()
    if directive == "P":
        return wasi_strftime("%p", moment).lower()
    if directive in HOURS:
        padding, directive = HOURS[directive]
        flag = flag or padding
    text = wasi_strftime(f"%{flag}{directive}", moment)
    if not text and directive not in ("z", "Z"):
        raise ValueError(f"strftime doesn't support %{flag}{directive} in WebAssembly")
    return text


def setlocale(category: int, name: str | None = None, /) -> str:
    """The original accepts any name, and then formats as in the C locale."""
    # A query for all categories returns their names with semicolons, and callers pass that back.
    if name and not LOCALES.issuperset(name.split(";")):
        raise locale.Error(f"unsupported locale setting: a handler has only the C locale, not {name}; Babel has others")
    return wasi_setlocale(category, name)


def install() -> None:
    time.strftime = staticmethod(strftime)
    locale._setlocale = setlocale

"""Makes the modifiers `localtime` and `utc` work in SQL. With the engine's SQLite, they silently give NULL.

The date and time functions are replaced for calls that have modifiers. The replacements apply these two themselves, and
leave the rest to the original functions in another connection. https://sqlite.org/lang_datefunc.html has the rules.
"""

import functools
import re
from _sqlite3 import Connection

from .. import local_time

# The functions, and the position of the time among their arguments.
FUNCTIONS = {"date": 0, "datetime": 0, "julianday": 0, "strftime": 1, "time": 0, "unixepoch": 0}

# SQLite chooses a function by its number of arguments, so each number needs its own replacement.
MAX_MODIFIERS = 12

# The times that are known to be in UTC.
HAS_ZONE = re.compile(r"now|subsec(ond)?|.*:\d\d(\.\d+)?\s*(z|[+-]\d\d:\d\d)\s*", re.IGNORECASE)


def replace_functions(connection: Connection) -> None:
    for name, position in FUNCTIONS.items():
        function = functools.partial(call, name)
        for modifiers in range(1, MAX_MODIFIERS + 1):
            # Like the originals, they can be used in indexes, and constant arguments are evaluated once per statement.
            connection.create_function(name, position + 1 + modifiers, function, deterministic=True)


@functools.cache
def plain_connection() -> Connection:
    return Connection(":memory:")


def original(name: str, arguments: list) -> object:
    return plain_connection().execute(f"SELECT {name}({', '.join('?' * len(arguments))})", arguments).fetchone()[0]


def call(name: str, *arguments: object) -> object:
    values = list(arguments)
    start = FUNCTIONS[name]
    # The modifier that would have no effect, because the time is already in that zone.
    zone = "utc" if isinstance(values[start], str) and HAS_ZONE.fullmatch(values[start]) else None
    for position in range(start + 1, len(values)):
        modifier = values[position].lower() if isinstance(values[position], str) else None
        if modifier not in ("localtime", "utc"):
            continue
        seconds = original("unixepoch", values[start:position])
        if seconds is None:
            return None
        values[position] = f"{0 if modifier == zone else shift(modifier, seconds):+} seconds"
        zone = modifier
    return original(name, values)


def shift(modifier: str, seconds: int) -> int:
    """Returns the seconds that the modifier adds to a time."""
    if modifier == "localtime":
        return local_time.period_at(seconds).offset
    # SQLite refines a guess up to three times, which decides the result for a time that is skipped or repeated.
    offset = 0
    for _ in range(3):
        offset = local_time.period_at(seconds - offset).offset
    return -offset

"""The environment variables of an attempt."""

import os

from wit_world.imports import environment

from ..answers import Fatal

UTC_NAMES = {"", "UTC", "UTC0", "Etc/UTC", "GMT", "GMT0"}


def reset() -> None:
    """Leaves the variables that every attempt has, unless jobq.toml overrides them."""
    os.environ.clear()
    os.environ["HOME"] = "/tmp"


def load() -> None:
    for name, value in environment.get_environment():
        if name == "TZ" and value.removeprefix(":") not in UTC_NAMES:
            raise Fatal(f"local time is always UTC, so TZ can't be {value}; use zoneinfo.ZoneInfo({value!r}) instead")
        os.environ[name] = value

"""Waits for a condition."""

import time
from collections.abc import Callable
from typing import TypeVar

# Seconds. Compiling an engine takes minutes on a busy machine.
TIMEOUT = 900

T = TypeVar("T")


def wait(what: str, condition: Callable[[], T | None], timeout: float = TIMEOUT, interval: float = 0.01) -> T:
    """Polls until `condition` returns a true value, and returns that value."""
    deadline = time.monotonic() + timeout
    while not (value := condition()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"{what}: gave up after {timeout} s")
        time.sleep(interval)
    return value

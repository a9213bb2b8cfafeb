"""Waits for a condition."""

import time

# The timeout of every wait, in seconds.
TIMEOUT = 180


def wait(what: str, condition):
    limit = time.monotonic() + TIMEOUT
    while not (result := condition()):
        if time.monotonic() > limit:
            raise TimeoutError(f"waited {TIMEOUT} s for {what}")
        time.sleep(0.02)
    return result

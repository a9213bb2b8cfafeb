"""Exponential backoff."""

import random
from collections.abc import Iterator


def delays(max_delay: float) -> Iterator[float]:
    """Yields delays in seconds that double from about 0.1 up to `max_delay`, with jitter to spread out retries."""
    delay = 0.1
    while True:
        yield delay * random.uniform(0.5, 1)
        delay = min(2 * delay, max_delay)

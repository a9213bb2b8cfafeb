"""Pauses between repetitions of something that failed."""

import random
from collections.abc import Iterator


def pauses(max_delay: float) -> Iterator[float]:
    """Seconds, from about 0.1 on and doubling up to `max_delay`, with jitter to spread out retries."""
    pause = 0.1
    while True:
        yield pause * random.uniform(0.5, 1)
        pause = min(2 * pause, max_delay)

"""The handler for the job type `__name__`: doubles a number."""

import logging
from dataclasses import dataclass
from typing import Literal

from jobq import Context, Fatal, Retry, RetryAfter, Snooze

# The largest accepted number.
MAX_N = 1_000_000


@dataclass
class Payload:
    n: int
    # The state of a simulated external service.
    service: Literal["up", "down", "busy", "closed"] = "up"


def handle(payload: Payload, ctx: Context) -> dict[str, int]:
    """Runs one attempt. Return the result, or raise for any other outcome. It can be `async`."""
    if not 0 <= payload.n <= MAX_N:
        # A retry wouldn't help, so fail the job permanently.
        raise Fatal(f"`n` is {payload.n}, which is not in 0 to {MAX_N}")

    logging.info("doubling %d, attempt %d of %d", payload.n, ctx.attempt, ctx.max_attempts)

    match payload.service:
        case "down":
            # Fail the attempt and retry after the job type's backoff. Any other exception does the same.
            raise Retry("the service is down")
        case "busy":
            # Fail the attempt and retry after this delay.
            raise RetryAfter("the service is busy", seconds=30)
        case "closed":
            # Run again after this delay, without counting the attempt.
            raise Snooze(seconds=60)
    return {"doubled": payload.n * 2}

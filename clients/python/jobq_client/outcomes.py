"""Exceptions that a handler raises to choose how its attempt ends."""

from .duration import Duration, seconds


class Retry(Exception):
    """Fails the attempt. The job runs again after `after`, which defaults to the backoff of its type."""

    def __init__(self, message: str = "", *, after: Duration | None = None) -> None:
        super().__init__(message)
        self.after = None if after is None else seconds(after)


class Fatal(Exception):
    """Fails the job without further attempts."""


class Snooze(Exception):
    """Runs the job again after `delay`, without counting the attempt."""

    def __init__(self, delay: Duration) -> None:
        super().__init__(f"snoozed for {delay}")
        self.delay = seconds(delay)

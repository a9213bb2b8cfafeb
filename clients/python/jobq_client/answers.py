"""Exceptions that decide how an attempt ends."""

from .duration import Duration, seconds


class Retry(Exception):
    """Fails the attempt or, inside a step, the try. The retry waits for `after`, or else for the type's backoff."""

    def __init__(self, message: str = "", *, after: Duration | None = None) -> None:
        super().__init__(message)
        self.after = None if after is None else seconds(after)


class Fatal(Exception):
    """Fails the job without further attempts. Inside a step, fails that step without further tries."""


class Suspended(BaseException):
    """Unwinds a `def` handler whose attempt has ended, usually in a wait. `except Exception` doesn't catch it."""


class Snooze(Exception):
    """Runs the job or, inside a step, that step again after `delay`, without counting the attempt or try."""

    def __init__(self, delay: Duration) -> None:
        super().__init__(f"snoozed for {delay}")
        self.delay = seconds(delay)

"""What a handler raises to end its attempt in another way than with a result."""

from .duration import Duration, seconds


class Retry(Exception):
    """The attempt has failed. The job runs again after this time, or else after the backoff of its type."""

    def __init__(self, message: str = "", *, after: Duration | None = None) -> None:
        super().__init__(message)
        self.after = None if after is None else seconds(after)


class Fatal(Exception):
    """The attempt has failed, and another one would too: the job is dead at once."""


class Snooze(Exception):
    """Not now, but no failure: the job runs again after this time, and the attempt isn't counted."""

    def __init__(self, delay: Duration) -> None:
        super().__init__(f"snoozed for {delay}")
        self.delay = seconds(delay)

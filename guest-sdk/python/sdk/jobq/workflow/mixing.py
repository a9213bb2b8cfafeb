"""The errors of rule 4: steps and waits race only with each other."""

_TO_LIMIT = "to limit a step or a wait, race it with a durable `sleep` in `asyncio.wait`"


def timer_is_pending(place: str, pending: str) -> str:
    return (
        f"the timer that was set at {place} isn't durable, so it can't run while `{pending}` is pending; "
        f"move that code into a step; {_TO_LIMIT}"
    )


def was_resumed(place: str, pending: str) -> str:
    return (
        f"something other than a step or a wait resumed the handler at {place} while `{pending}` was pending, "
        "which a replay can't repeat; move that code into a step"
    )


def io_is_pending(place: str, pending: str) -> str:
    return (
        f"the job can't be suspended for `{pending}`, because the handler is waiting for I/O, a thread or a library "
        f"at {place}; move that code into a step"
    )

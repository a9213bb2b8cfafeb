"""Blocks on the host's pollables."""

from wit_world.imports import monotonic_clock, poll

from .. import samples

# The stack is sampled after a wait of this many seconds. Sampling every wait would add 30% to the fuel of an ORM's job.
LONG_WAIT = 0.01

# The longest single wait, in seconds. It keeps huge timeouts within the host's 64 bits of nanoseconds.
MAX_WAIT = 86_400


def wait(pollables: list[poll.Pollable], timeout: float | None) -> list[int]:
    """Returns the indexes of the pollables that are ready, or no index once `timeout` seconds have passed."""
    if timeout is not None and timeout <= LONG_WAIT:
        return poll_for(pollables, timeout)
    if ready := poll_for(pollables, LONG_WAIT):
        return ready

    samples.begin_wait()
    if timeout is None:
        ready = poll.poll(pollables)
    else:
        ready = poll_for(pollables, min(timeout, MAX_WAIT) - LONG_WAIT)
    samples.end_wait()
    return ready


def poll_for(pollables: list[poll.Pollable], seconds: float) -> list[int]:
    with monotonic_clock.subscribe_duration(int(seconds * 1e9)) as timer:
        ready = poll.poll([*pollables, timer])
    return [index for index in ready if index < len(pollables)]

"""Stands in for the host until an attempt starts, because any call of the host would trap.

It makes up the time, postpones output, and refuses everything else. Each use is reported to `observer`, which decides
whether it keeps the top-level code out of the snapshot.
"""

import enum
import os
from collections.abc import Callable

import _libc_hooks

# The nanoseconds by which a clock advances with each reading, so that a loop that waits for it ends.
CLOCK_STEP = 1000


class Use(enum.Enum):
    """Something that belongs to one attempt. The value completes the sentence "Top-level code ..."."""

    CLOCK = "reads the clock"
    FILES = "uses the file system"
    MISSING_FILE = "looks for a file"
    NETWORK = "uses the network"
    RANDOM = "draws random numbers"
    SECRET = "reads a secret"
    TRACE_CONTEXT = "reads TRACEPARENT"
    WAITING = "waits"


class NeedsAttempt(BaseException):
    """Ends top-level code that can't go on without the host. A loop that retries on errors doesn't catch it."""


is_sealed = True
observer: Callable[[Use], None] | None = None

# In nanoseconds. The monotonic clock starts at 0, so that an attempt is unlikely to see it run backwards.
wall_clock = 0
monotonic_clock = 0

# The calls that write the output of top-level code. Every instance makes them first.
postponed_output: list[tuple[Callable[..., object], tuple]] = []


def report(use: Use) -> None:
    if observer:
        observer(use)


def require_attempt(use: Use) -> None:
    if is_sealed:
        report(use)
        raise NeedsAttempt


def output(write: Callable[..., object], *arguments: object) -> None:
    """Calls `write` now, or when an attempt starts."""
    if is_sealed:
        postponed_output.append((write, arguments))
    else:
        write(*arguments)


def write_all(descriptor: int, data: bytes) -> None:
    while data:
        data = data[os.write(descriptor, data) :]


def read_wall_clock() -> int:
    global wall_clock
    report(Use.CLOCK)
    wall_clock += CLOCK_STEP
    return wall_clock


def read_monotonic_clock() -> int:
    global monotonic_clock
    report(Use.CLOCK)
    monotonic_clock += CLOCK_STEP
    return monotonic_clock


def unseal() -> None:
    """Call this when an attempt starts."""
    global is_sealed
    is_sealed = False
    _libc_hooks.set_sealed(False)
    for write, arguments in postponed_output:
        write(*arguments)
    postponed_output.clear()


def install() -> None:
    _libc_hooks.callbacks.update(
        draw_random=lambda: report(Use.RANDOM),
        read_monotonic_clock=read_monotonic_clock,
        read_wall_clock=read_wall_clock,
        sleep=lambda: report(Use.WAITING),
        use_files=lambda: report(Use.FILES),
        write_output=lambda descriptor, data: output(write_all, descriptor, data),
    )

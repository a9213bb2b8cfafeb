"""The buffers between a socket and the host, and the loop that moves bytes through all of them."""

import errno
import time
from collections.abc import Callable

from wit_world.imports import poll

from .. import sealed
from . import polling

# Bytes that a connection buffers in each direction before it applies backpressure.
BUFFER_SIZE = 128 << 10

DEADLOCK = (
    "this would wait forever, because nothing is in progress. If many large HTTP responses are open, read or close them"
)


class Connection:
    """A connection without a peer. Subclasses move the bytes."""

    def __init__(self) -> None:
        self.inbound = bytearray()
        self.outbound = bytearray()
        # Whether the peer will send nothing more.
        self.ended = False
        self.error: OSError | None = None
        # Whether the application has waited for data, and so learns of an error.
        self.awaited = False

    def is_readable(self) -> bool:
        return bool(self.inbound or self.ended or self.error)

    def is_writable(self) -> bool:
        return len(self.outbound) < BUFFER_SIZE or self.error is not None

    def is_flushed(self) -> bool:
        """Whether the host has everything that can be passed on."""
        return not self.outbound

    def is_delivering(self) -> bool:
        """Whether closing now would lose data that the application considers sent."""
        return False

    def awaits_reply(self) -> bool:
        """Whether the peer has sent nothing since the last write."""
        return False

    def pollables(self) -> list[poll.Pollable]:
        """What `transfer` is waiting for."""
        return []

    def transfer(self) -> None:
        """Moves as many bytes as possible without blocking. Raises OSError if the connection fails."""

    def shut_down(self) -> None:
        """Tells the peer that nothing more will be sent."""

    def release(self) -> None:
        """Drops the host's handles."""

    def advance(self) -> None:
        if self.error is None:
            try:
                self.transfer()
            except OSError as error:
                if self.is_delivering():
                    undelivered.append(self)
                self.error = error
                self.outbound.clear()
                self.release()


# The connections that have handles or need some, oldest first.
active: dict[Connection, None] = {}
# Connections that the application has closed, and that are released once they have delivered their data.
closing: list[Connection] = []
# Connections that failed with data that the application considers sent.
undelivered: list[Connection] = []


def wait_until(condition: Callable[[], object], deadline: float | None) -> bool:
    """Advances all connections until `condition` holds. Returns False if `time.monotonic` passes `deadline` first."""
    release_closed()
    while not condition():
        timeout = None if deadline is None else max(deadline - time.monotonic(), 0)
        turn(timeout)
        if timeout == 0:
            return bool(condition())
    return True


def deadline_after(timeout: float | None) -> float | None:
    return None if timeout is None else time.monotonic() + timeout


def turn(timeout: float | None) -> None:
    """Waits until a connection can make progress, at most for `timeout` seconds, and advances it."""
    sealed.require_attempt(sealed.Use.WAITING)
    waiting = [(connection, pollable) for connection in list(active) for pollable in connection.pollables()]
    pollables = [pollable for _, pollable in waiting]
    if timeout is None and not pollables:
        raise OSError(errno.EDEADLK, DEADLOCK)
    for index in polling.wait(pollables, timeout):
        waiting[index][0].advance()
    release_closed()


def release_closed() -> None:
    for connection in [each for each in closing if not each.is_delivering()]:
        closing.remove(connection)
        connection.release()


def deliver() -> None:
    """Waits until the data of all connections has been delivered. Raises OSError if some of it was lost unnoticed."""
    if active:
        wait_until(lambda: not any(connection.is_delivering() for connection in list(active)), None)
    for connection in undelivered:
        if not connection.awaited:
            raise connection.error

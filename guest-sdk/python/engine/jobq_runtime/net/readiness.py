"""Replaces `select.select` and `select.poll`, on which selectors and asyncio are built."""

import errno
import select
from select import POLLIN, POLLOUT

from .connection import active, deadline_after, turn, wait_until
from .endpoint import endpoints, os_error


class Poll:
    def __init__(self) -> None:
        self._interests: dict[int, int] = {}

    def register(self, file, events: int = POLLIN | POLLOUT) -> None:
        self._interests[descriptor_of(file)] = events

    def modify(self, file, events: int) -> None:
        if descriptor_of(file) not in self._interests:
            raise os_error(errno.ENOENT)
        self.register(file, events)

    def unregister(self, file) -> None:
        del self._interests[descriptor_of(file)]

    def poll(self, timeout: float | None = None) -> list[tuple[int, int]]:
        """`timeout` is in milliseconds."""
        seconds = None if timeout is None or timeout < 0 else timeout / 1000
        if active:
            turn(0)
        if (ready := self._ready()) or seconds == 0:
            return ready
        self.expect_data()
        wait_until(self._ready, deadline_after(seconds))
        return self._ready()

    def expect_data(self) -> None:
        """Tells the sockets that are being read that the application is about to wait for them."""
        for descriptor, events in self._interests.items():
            if events & POLLIN and descriptor in endpoints:
                endpoints[descriptor].expect_data(None)

    def _ready(self) -> list[tuple[int, int]]:
        return [
            (descriptor, ready)
            for descriptor, events in list(self._interests.items())
            if (ready := events_of(descriptor) & events)
        ]


def events_of(descriptor: int) -> int:
    if (endpoint := endpoints.get(descriptor)) is None:
        return POLLIN | POLLOUT  # Files are always ready.
    return POLLIN * endpoint.connection.is_readable() | POLLOUT * endpoint.connection.is_writable()


def descriptor_of(file) -> int:
    descriptor = file if isinstance(file, int) else file.fileno()
    if descriptor < 0:
        raise ValueError(f"file descriptor cannot be a negative integer ({descriptor})")
    return descriptor


def select_files(readers, writers, _exceptional, timeout: float | None = None) -> tuple[list, list, list]:
    if timeout is not None and timeout < 0:
        raise ValueError("timeout must be non-negative")
    readers, writers = list(readers), list(writers)
    reading, writing = set(map(descriptor_of, readers)), set(map(descriptor_of, writers))
    poll = Poll()
    for descriptor in reading | writing:
        poll.register(descriptor, POLLIN * (descriptor in reading) | POLLOUT * (descriptor in writing))
    ready = dict(poll.poll(None if timeout is None else timeout * 1000))
    return (
        [file for file in readers if ready.get(descriptor_of(file), 0) & POLLIN],
        [file for file in writers if ready.get(descriptor_of(file), 0) & POLLOUT],
        [],
    )


def install() -> None:
    """Call this before `selectors` is imported."""
    select.poll = Poll
    select.select = staticmethod(select_files)

"""Ownership of the host's resources."""

from contextlib import ExitStack
from typing import TypeVar

T = TypeVar("T")


class Handles(ExitStack):
    """Drops resources in the reverse order of their creation. The host traps if a parent is dropped before a child."""

    def add(self, resource: T) -> T:
        return self.enter_context(keep_at_exit(resource))


def keep_at_exit(resource: T) -> T:
    """The bindings would drop the resource along with the exit handlers, which may still use its connection."""
    resource.finalizer.atexit = False
    return resource

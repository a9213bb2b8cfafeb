"""Sockets that a forked child doesn't keep.

The daemon sends jobs to a long poll until its connection closes, which happens only once every process has closed the
socket. The children of a killed worker, such as those of a process pool, would otherwise get jobs that nobody runs.
"""

import os
import socket
import threading
from weakref import WeakSet

import aiohttp

_sockets: WeakSet[socket.socket] = WeakSet()

# Keeps another thread from forking after a socket is created, but before it is in `_sockets`.
_fork_lock = threading.Lock()


def new_socket(address: aiohttp.AddrInfoType) -> socket.socket:
    with _fork_lock:
        sock = socket.socket(*address[:3])
        _sockets.add(sock)
    return sock


def _close_in_child() -> None:
    _fork_lock.release()
    # Unlike `shutdown`, or closing the session, this leaves the parent's connections and its event loop alone.
    for sock in _sockets:
        sock.close()


# Windows can't fork.
if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_fork_lock.acquire, after_in_parent=_fork_lock.release, after_in_child=_close_in_child)

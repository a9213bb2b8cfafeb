"""Ports that no other test can take."""

import atexit
import socket


def reserve_port() -> socket.socket:
    """Binds a port without listening. Connections are refused until a server with `SO_REUSEADDR` listens on it."""
    reservation = socket.socket()
    reservation.bind(("127.0.0.1", 0))
    reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    return reservation


def free_port() -> int:
    """Returns a port for a server. It stays reserved until this program ends, so the server can restart."""
    reservation = reserve_port()
    atexit.register(reservation.close)
    return int(reservation.getsockname()[1])

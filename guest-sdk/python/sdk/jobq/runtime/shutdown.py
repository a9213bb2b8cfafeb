"""What CPython does when a process exits. The host just discards the instance."""

import atexit
import logging
import sys
from types import NoneType

from .files import unclosed
from .logs import HostLog
from .net import connection, sockets


def run() -> None:
    atexit._run_exitfuncs()
    flush_output()
    sockets.test_ports()
    unclosed.finalize()


def flush_output() -> None:
    """Passes on what is buffered in log handlers, standard streams, files and sockets."""
    for reference in logging._handlerList:
        # A StreamHandler, which includes those for files, flushes each record itself.
        if not isinstance(handler := reference(), (HostLog, logging.StreamHandler, NoneType)):
            handler.flush()
    for stream in (sys.stdout, sys.stderr):
        if stream and not getattr(stream, "closed", False):
            stream.flush()
    unclosed.flush()
    connection.deliver()


def install() -> None:
    # `flush_output` does the part of it that matters, at a fraction of the cost.
    atexit.unregister(logging.shutdown)

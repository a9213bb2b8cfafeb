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
    close_log_handlers()
    sockets.test_ports()
    unclosed.finalize()


def close_log_handlers() -> None:
    if own := [reference for reference in logging._handlerList if not isinstance(reference(), (HostLog, logging._StderrHandler))]:
        logging.shutdown(own)
        # A handler may have sent or written its records only now.
        flush_output()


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
    # `close_log_handlers` does the same, but only if there is something to close.
    atexit.unregister(logging.shutdown)

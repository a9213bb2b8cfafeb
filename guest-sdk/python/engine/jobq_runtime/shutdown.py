"""What CPython does when a process exits. The host just discards the instance."""

import atexit
import logging
import sys
from collections.abc import Callable
from types import NoneType

from wit_world.imports import reuse

from .files import unclosed
from .files.archive import PROJECT
from .logs import HostLog
from .net import connection, sockets
from .net.endpoint import has_unseen_event

# The exit hooks that the application itself has registered. Those of libraries run when the host discards the instance.
own_hooks: list[Callable[..., object]] = []


def is_needed() -> bool:
    """Whether the attempt ends as a process does.

    The application's hook may flush a buffer, so it has to run. It may also close a pool, so no job can follow it.
    """
    return bool(own_hooks) or not reuse.is_enabled()


def pause() -> None:
    """Passes on all that the attempt has written, in an instance that goes on."""
    flush_output()
    sockets.test_ports()
    connection.undelivered.clear()
    if has_unseen_event():
        reuse.retire(reuse.Reason.CONNECTION)
    if unclosed.flush():
        reuse.retire(reuse.Reason.OPEN_FILE)
        run()


def run() -> None:
    if own_hooks:
        reuse.retire(reuse.Reason.EXIT_HOOK)
        # A hook that refers to an unclosed file would keep `finalize` from freeing it.
        own_hooks.clear()
    atexit._run_exitfuncs()
    flush_output()
    close_log_handlers()
    sockets.test_ports()
    unclosed.finalize()


def is_needed_before_suspension() -> bool:
    return atexit._ncallbacks() > 0 or unclosed.flush()


def run_before_suspension() -> None:
    """Also does what the handler's `with` statements would do for its files, if the host didn't just stop it."""
    atexit._run_exitfuncs()
    close_log_handlers()
    unclosed.close()
    flush_output()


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
    register = atexit.register
    unregister = atexit.unregister

    def register_and_note(hook: Callable[..., object], /, *args: object, **kwargs: object) -> Callable[..., object]:
        if sys._getframe(1).f_code.co_filename.startswith(PROJECT):
            own_hooks.append(hook)
        return register(hook, *args, **kwargs)

    def unregister_and_forget(hook: Callable[..., object], /) -> None:
        own_hooks[:] = [other for other in own_hooks if other != hook]
        unregister(hook)

    atexit.register = register_and_note
    atexit.unregister = unregister_and_forget

"""Sends the records of `logging` to the log of the attempt."""

import functools
import logging

from wit_world.imports import log

from jobq.handler import logs
from jobq.handler.answers import described
from jobq.values.encoding import printable

from . import sealed

LEVELS = {level.name.lower(): level for level in log.Level}


class HostLog(logging.Handler):
    def handle(self, record: logging.LogRecord) -> bool:
        # Without the lock, because there are no threads.
        if self.filters and not self.filter(record):
            return False
        self.emit(record)
        return True

    def emit(self, record: logging.LogRecord) -> None:
        try:
            sealed.output(log.write, LEVELS[logs.level_of(record)], printable(self.format(record)))
        except Exception:
            self.handleError(record)


class LogFormatter(logging.Formatter):
    def format(self, record: logging.LogRecord) -> str:
        return super().format(record) if record.exc_info or record.stack_info else record.getMessage()

    def formatException(self, ei: logging._SysExcInfoType) -> str:
        return described(ei[1]) if ei[1] is not None else ""


def host_handler() -> HostLog:
    handler = HostLog()
    handler.setFormatter(LogFormatter())
    return handler


def start(handler_module: str) -> None:
    logs.configure(host_handler(), ["handler", handler_module])


def collect_origin(enabled: bool) -> None:
    """Sets whether records have their caller, thread and process, which take a tenth of a small attempt to look up."""
    logging._srcfile = logging.addLevelName.__code__.co_filename if enabled else None
    logging.logThreads = logging.logProcesses = logging.logMultiprocessing = logging.logAsyncioTasks = enabled


def install() -> None:
    configure, register = logging.basicConfig, logging._addHandlerRef

    @functools.wraps(configure)
    def replace_host_handler(**options) -> None:
        """`basicConfig` does nothing if there is a handler, and natively there would be none."""
        logging.root.handlers[:] = [handler for handler in logging.root.handlers if not isinstance(handler, HostLog)]
        configure(**options)

    def on_new_handler(handler: logging.Handler) -> None:
        if not isinstance(handler, HostLog | logging.NullHandler):
            collect_origin(True)
        register(handler)

    collect_origin(False)
    logging.basicConfig, logging._addHandlerRef = replace_host_handler, on_new_handler

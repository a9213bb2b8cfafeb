"""Sends the records of `logging` to the log of the attempt."""

import logging

from wit_world.imports import log

from ..answers import described, unicode


class HostLog(logging.Handler):
    def handle(self, record: logging.LogRecord) -> bool:
        # Without the lock, because there are no threads.
        if self.filters and not self.filter(record):
            return False
        self.emit(record)
        return True

    def emit(self, record: logging.LogRecord) -> None:
        log.write(level_of(record.levelno), unicode(self.format(record)))


class LogFormatter(logging.Formatter):
    def format(self, record: logging.LogRecord) -> str:
        return super().format(record) if record.exc_info or record.stack_info else record.getMessage()

    def formatException(self, ei: logging._SysExcInfoType) -> str:
        return described(ei[1]) if ei[1] is not None else ""


def level_of(number: int) -> log.Level:
    if number >= logging.ERROR:
        return log.Level.ERROR
    if number >= logging.WARNING:
        return log.Level.WARN
    return log.Level.INFO if number >= logging.INFO else log.Level.DEBUG


def host_handler() -> HostLog:
    handler = HostLog()
    handler.setFormatter(LogFormatter())
    return handler


def start() -> None:
    """Call this after the handler is imported, so that its own configuration takes precedence."""
    # What the host doesn't take needn't be looked up for every record: the caller, the thread, the process.
    logging._srcfile = None
    for what in ("logThreads", "logProcesses", "logMultiprocessing", "logAsyncioTasks"):
        setattr(logging, what, False)
    # Libraries log URLs and headers at DEBUG, tokens included. httpx does so at INFO.
    logging.basicConfig(level=logging.INFO, handlers=[host_handler()])
    for name, default in (("handler", logging.DEBUG), ("httpx", logging.WARNING)):
        logger = logging.getLogger(name)
        logger.setLevel(logger.level or default)

"""Which records of `logging` reach the job's log, and with which level."""

import logging
from typing import Literal

Level = Literal["debug", "info", "warn", "error"]


def level_of(record: logging.LogRecord) -> Level:
    if record.levelno >= logging.ERROR:
        return "error"
    if record.levelno >= logging.WARNING:
        return "warn"
    return "info" if record.levelno >= logging.INFO else "debug"


def configure(handler: logging.Handler, handler_modules: list[str]) -> None:
    """Call this after the handlers are imported, so that their own configuration takes precedence."""
    # Libraries log URLs and headers at DEBUG, tokens included. httpx does so at INFO.
    logging.basicConfig(level=logging.INFO, handlers=[handler])
    defaults = dict.fromkeys(handler_modules, logging.DEBUG) | dict.fromkeys(["httpx", "httpx2"], logging.WARNING)
    for name, default in defaults.items():
        logger = logging.getLogger(name)
        logger.setLevel(logger.level or default)

"""The log lines of a job."""

import logging
from typing import Literal

from ..encoding import printable
from .attempt import Attempt, current_attempt
from .reporter import MAX_LOG_CHARS

Level = Literal["debug", "info", "warn", "error"]


class JobLogHandler(logging.Handler):
    """Copies what a handler logs to its job's log: `logging.getLogger().addHandler(JobLogHandler())`."""

    def emit(self, record: logging.LogRecord) -> None:
        if attempt := current_attempt.get():
            add_line(attempt, self.format(record), _level(record.levelno))


def add_line(attempt: Attempt, message: str, level: Level) -> None:
    attempt.lines.append({"level": level, "message": printable(message[:MAX_LOG_CHARS])})


def _level(number: int) -> Level:
    if number >= logging.ERROR:
        return "error"
    if number >= logging.WARNING:
        return "warn"
    return "info" if number >= logging.INFO else "debug"

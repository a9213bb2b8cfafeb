"""The log lines of a job."""

import logging

from ..handler import logs
from ..values.encoding import printable
from .attempt import MAX_LOG_CHARS, Attempt, current_attempt


class _JobLog(logging.Handler):
    def emit(self, record: logging.LogRecord) -> None:
        attempt = current_attempt.get()
        # The worker's own records are about errors that the job already has. asyncio logs an object's error when it is
        # garbage collected, which may happen in any job.
        if attempt is None or record.name in ("jobq", "asyncio"):
            return
        try:
            add_line(attempt, self.format(record), logs.level_of(record))
        except Exception:
            self.handleError(record)


# All workers of a process share it, or each would add every line.
_handler = _JobLog()


def copy_records(handler_modules: list[str], console_filter: logging.Filter) -> None:
    """From now on, copies what handlers log to the logs of their jobs, as the sandbox does."""
    console = logging.StreamHandler()
    console.addFilter(console_filter)
    logs.configure(console, handler_modules)
    logging.getLogger().addHandler(_handler)


def add_line(attempt: Attempt, message: str, level: logs.Level) -> None:
    attempt.lines.append({"level": level, "message": printable(message[:MAX_LOG_CHARS])})

"""How an attempt has ended, as the request that reports it."""

import logging
import traceback
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from .outcomes import Fatal, Retry, Snooze
from .running import RunningJob, unicode

Handler = Callable[[RunningJob], Any]

log = logging.getLogger("jobq")

# The most characters of an error.
MAX_ERROR_LEN = 4000


@dataclass(frozen=True)
class Report:
    action: str
    body: dict[str, Any]


def attempt(handler: Handler, job: RunningJob) -> Report:
    """Runs the handler."""
    try:
        result = handler(job)
        return Report("complete", {"result": result, "enqueue": job.follow_ups})
    except Snooze as outcome:
        return Report("snooze", {"for_ms": round(outcome.delay * 1000)})
    except Retry as outcome:
        return failed(_described(outcome.__cause__, str(outcome)), after=outcome.after)
    except Fatal as outcome:
        return failed(_described(outcome.__cause__, str(outcome)), retry=False)
    except BaseException as error:
        if not job.cancelled.is_set():
            log.exception("job %s of type %s has failed", job.id, job.type)
        return failed(_described(error))


def failed(error: str, *, retry: bool = True, after: float | None = None) -> Report:
    delay = None if after is None else round(after * 1000)
    return Report("fail", {"error": unicode(error), "retry": retry, "retry_in_ms": delay})


def _described(error: BaseException | None, message: str = "") -> str:
    """What people read first, then the end of the traceback."""
    if error is None:
        return message[:MAX_ERROR_LEN]
    headline = (message or "".join(traceback.format_exception_only(type(error), error)).strip())[: MAX_ERROR_LEN // 2]
    trace = "".join(traceback.format_exception(type(error), error, error.__traceback__)).strip()
    return f"{headline}\n{trace[-(MAX_ERROR_LEN - len(headline) - 1) :]}"

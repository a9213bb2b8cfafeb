"""How an attempt has ended, as the request that reports it."""

import traceback
from dataclasses import dataclass
from typing import Literal

import msgspec

from ..answers import Fatal, Retry, Snooze
from ..encoding import printable
from ..workflow.errors import leaves_of

# The most characters of an error.
MAX_ERROR_LEN = 4000


@dataclass(frozen=True)
class Report:
    action: Literal["complete", "fail", "snooze", "step/abort"]
    fields: dict[str, object]

    def body(self, lease: str) -> bytes:
        return msgspec.json.encode({"lease": lease, **self.fields})


def completed(result: bytes, follow_ups: bytes | None, reached: list[str]) -> Report:
    """Takes the result and the array of follow-up jobs as JSON, and the names of the steps and waits."""
    fields: dict[str, object] = {"result": msgspec.Raw(result)}
    if follow_ups:
        fields["enqueue"] = msgspec.Raw(follow_ups)
    if reached:
        fields["reached"] = reached
    return Report("complete", fields)


def aborted(error: str) -> Report:
    return Report("step/abort", {"error": error})


def snoozed(delay: float) -> Report:
    return Report("snooze", {"for_ms": round(delay * 1000)})


def decisive(error: BaseException) -> BaseException:
    """Returns the exception that decides the outcome. Of a task group's exceptions, the most severe one does."""
    most_severe = min(leaves_of(error), key=_severity)
    return most_severe if isinstance(most_severe, (Retry, Fatal, Snooze)) else error


def _severity(error: BaseException) -> tuple[int, float]:
    """Sorts fatal errors first, then the retry with the longest delay, and last the snoozes, the shortest first."""
    if isinstance(error, Fatal):
        return 0, 0
    if isinstance(error, Snooze):
        return 2, error.delay
    return 1, -(error.after or 0) if isinstance(error, Retry) else 0


def raised(error: BaseException) -> Report:
    error = decisive(error)
    if isinstance(error, Snooze):
        return snoozed(error.delay)
    text = describe(error.__cause__, str(error)) if isinstance(error, (Retry, Fatal)) else describe(error)
    text = text or f"the handler raised {type(error).__name__}"
    delay = round(error.after * 1000) if isinstance(error, Retry) and error.after is not None else None
    return Report("fail", {"error": printable(text), "retry": not isinstance(error, Fatal), "retry_in_ms": delay})


def describe(error: BaseException | None, message: str = "") -> str:
    """Returns a headline, followed by as much of the end of the traceback as fits."""
    if error is None:
        return message[:MAX_ERROR_LEN]
    headline = (message or "".join(traceback.format_exception_only(error)).strip())[: MAX_ERROR_LEN // 2]
    trace = "".join(traceback.format_exception(error)).strip()
    return f"{headline}\n{trace[-(MAX_ERROR_LEN - len(headline) - 1) :]}"

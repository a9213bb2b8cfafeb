"""How an attempt has ended, as the request that reports it."""

from dataclasses import dataclass
from typing import Literal

import msgspec

from ..handler.answers import MAX_TEXT, Answer, Fatal, RetryAfter, Snooze
from ..values.duration import milliseconds
from ..values.encoding import printable


@dataclass(frozen=True)
class Report:
    action: Literal["complete", "fail", "requeue", "snooze", "step/abort"]
    fields: dict[str, object]


def completed(result: str, follow_ups: bytes | None, reached: list[str]) -> Report:
    """Takes the result and the array of follow-up jobs as JSON, and the names of the steps and waits."""
    fields: dict[str, object] = {"result": msgspec.Raw(result)}
    if follow_ups:
        fields["enqueue"] = msgspec.Raw(follow_ups)
    if reached:
        fields["reached"] = reached
    return Report("complete", fields)


def without_result(completion: Report, reason: str) -> Report:
    fields = {name: value for name, value in completion.fields.items() if name != "result"}
    return Report("complete", {**fields, "withheld": reason[:MAX_TEXT]})


def interrupted() -> Report:
    """Hands back a job whose handler hasn't ended. The daemon decides whether it may run again."""
    return Report("requeue", {})


def aborted(error: str) -> Report:
    return Report("step/abort", {"error": error})


def snoozed(delay: float) -> Report:
    return Report("snooze", {"for_ms": milliseconds(delay)})


def answered(answer: Answer) -> Report:
    if isinstance(answer, Snooze):
        return snoozed(answer.seconds)
    error = printable(str(answer)[:MAX_TEXT])
    delay = milliseconds(answer.seconds) if isinstance(answer, RetryAfter) else None
    return Report("fail", {"error": error, "retry": not isinstance(answer, Fatal), "retry_in_ms": delay})

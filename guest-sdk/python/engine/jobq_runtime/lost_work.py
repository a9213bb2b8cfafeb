"""Work that was dropped without an exception that reaches the handler. It keeps steps and the job from completing."""

import warnings
from types import CoroutineType

from jobq.handler.answers import Fatal

from . import left_over

reasons: list[str] = []


def report(reason: str) -> None:
    if left_over.is_left_over():
        left_over.report(reason)
    else:
        reasons.append(reason)


def check() -> None:
    if reasons:
        raise Fatal(reasons[0])


def install() -> None:
    warn = warnings._warn_unawaited_coroutine

    def report_and_warn(coroutine: CoroutineType) -> None:
        name = coroutine.__qualname__
        report(f"`{name}` didn't run, because it is async and wasn't awaited; if it isn't needed, close() it")
        warn(coroutine)

    warnings._warn_unawaited_coroutine = report_and_warn

"""Exceptions that decide how an attempt ends, and how other exceptions map to them."""

import traceback

from ..values.encoding import printable
from ..workflow.errors import leaves_of, text_of

# The maximum length of the text of an exception, in characters.
MAX_TEXT = 4000


class Answer(Exception):
    """Base class for exceptions that decide how an attempt ends. Raise one of its subclasses."""


class Retry(Answer):
    """Fails the attempt or, inside a step, that try of the step. The next one follows the job type's backoff."""


class RetryAfter(Answer):
    """Like `Retry`, but the next attempt or try follows the given delay."""

    def __init__(self, message: str, *, seconds: float) -> None:
        super().__init__(message)
        self.seconds = float(seconds)


class Fatal(Answer):
    """Fails the job without further attempts. Inside a step, fails that step without further tries."""


class Snooze(Answer):
    """Runs the job or, inside a step, that step again after the given delay, without counting the attempt or try."""

    def __init__(self, *, seconds: float) -> None:
        super().__init__(f"snooze for {seconds} s")
        self.seconds = float(seconds)


class Failure(Exception):
    """Base class for exceptions that define the job's outcome if the handler doesn't catch them."""

    def answer(self) -> Answer:
        raise NotImplementedError


def answer_to(error: BaseException) -> Answer:
    """Maps an exception to an outcome. One that was raised `from` a Failure takes that Failure's outcome."""
    # An `asyncio.TaskGroup` wraps the exceptions of its tasks. Their most severe outcome counts.
    if isinstance(error, BaseExceptionGroup):
        return min(map(answer_to, leaves_of(error)), key=severity)
    if isinstance(error, Answer):
        return error
    if isinstance(error, Failure):
        return error.answer()
    cause = error.__cause__
    seen = {id(error)}
    while cause is not None and id(cause) not in seen:
        seen.add(id(cause))
        if isinstance(cause, Failure):
            answer = cause.answer()
            answer.args = (f"{error}: {answer}",)
            return answer
        cause = cause.__cause__
    return Retry(described(error))


def severity(answer: Answer) -> tuple[int, float]:
    """Sorts fatal errors first, then the retry with the longest delay, and last the snoozes, the shortest first."""
    if isinstance(answer, Fatal):
        return 0, 0
    if isinstance(answer, Snooze):
        return 2, answer.seconds
    return 1, -getattr(answer, "seconds", 0)


def described(error: BaseException) -> str:
    """The text of an exception: type and message, then the stack frames, innermost first, then the causes."""
    parts: list[str] = []
    seen: set[int] = set()
    next_error: BaseException | None = error
    while next_error is not None and id(next_error) not in seen:
        seen.add(id(next_error))
        frames = [
            f"    at {frame.f_code.co_name} ({frame.f_code.co_filename}:{line})"
            for frame, line in traceback.walk_tb(next_error.__traceback__)
        ]
        headline = f"{type(next_error).__qualname__}: {text_of(next_error)}".removesuffix(": ")
        parts.append("\n".join([headline, *getattr(next_error, "__notes__", []), *reversed(frames)]))
        if isinstance(next_error, BaseExceptionGroup):
            next_error = next_error.exceptions[0]
        else:
            # If an exception has no message, the context that `from None` hides is its only explanation.
            is_hidden = next_error.__suppress_context__ and text_of(next_error)
            next_error = next_error.__cause__ or (None if is_hidden else next_error.__context__)
    # Each exception gets an equal share, so that deep stacks don't crowd out the root cause.
    text = "\ncaused by: ".join(parts)
    if len(text) > MAX_TEXT:
        share = MAX_TEXT // len(parts)
        text = "\ncaused by: ".join(part[:share] for part in parts)
    return printable(text[:MAX_TEXT])

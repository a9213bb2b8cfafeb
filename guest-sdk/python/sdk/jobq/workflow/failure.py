"""What is stored about a step that has failed, and the exception that the handler gets for it."""

from dataclasses import dataclass

from ..handler.answers import Fatal
from ..values.encoding import printable
from .errors import text_of

# The host keeps at most this much of a message, a name or a code.
MAX_TEXT = 1024


@dataclass(frozen=True)
class Failure:
    name: str
    message: str
    code: str | int | float | None = None
    status: int | None = None


class StepFailed(Fatal):
    """A step has failed, and won't be tried again. Uncaught, it is fatal for an enclosing step and for the job.

    It holds only what was stored, so it is the same in every attempt. The job's log has the original traceback.
    """

    def __init__(self, step: str, failure: Failure) -> None:
        super().__init__(step, failure)
        self.step = step
        """The name of the step."""
        self.name = failure.name
        """The name of the original exception's class, such as `"KeyError"`."""
        self.message = failure.message
        """The original exception's text, cut to 1 KiB."""
        self.code = failure.code
        """The original exception's `code` or else its `errno`, if that was a string or an integer."""
        self.status = failure.status
        """The `status` or `status_code` of the original exception or of its `response`, if that was 100 to 599."""

    def __str__(self) -> str:
        parts = [f"step `{self.step}` failed", self.name, self.message]
        return ": ".join(part for part in parts if part)


def failure_of(error: BaseException) -> Failure:
    if isinstance(error, StepFailed):
        return Failure(error.name, error.message, error.code, error.status)
    return Failure(type(error).__name__, _storable(text_of(error)), _code_of(error), _status_of(error))


def _code_of(error: BaseException) -> str | int | None:
    for name in ("code", "errno"):
        code = _attribute(error, name)
        if isinstance(code, str):
            return _storable(code)
        if isinstance(code, int) and not isinstance(code, bool):
            return int(code)
    return None


def _status_of(error: BaseException) -> int | None:
    for owner in (error, _attribute(error, "response")):
        for name in ("status", "status_code"):
            status = _attribute(owner, name)
            if isinstance(status, int) and 100 <= status <= 599:
                return int(status)
    return None


def _attribute(owner: object, name: str) -> object:
    """Returns the attribute, or `None` if reading it raises, so that the step's own error isn't replaced."""
    try:
        return getattr(owner, name)
    except Exception:
        return None


def _storable(text: str) -> str:
    """Truncates `text` and replaces lone surrogates, which the host doesn't accept."""
    return printable(text[:MAX_TEXT])

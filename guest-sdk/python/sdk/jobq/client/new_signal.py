"""Signals to be sent."""

from dataclasses import dataclass
from typing import Any

from ..errors import api_error
from ..values.encoding import encode
from ..values.job_type import TypeName, name_of
from ..values.validation import is_text

MAX_NAME_BYTES = 128
MAX_VALUE_BYTES = 256 * 1024


@dataclass(frozen=True)
class JobKey:
    """Identifies the unfinished job of a type that holds a unique key or, if there is none, the latest dead one."""

    type: TypeName[Any]
    key: str


@dataclass(frozen=True)
class SentSignal:
    """The result of sending a signal."""

    id: str
    """The id of the job."""
    name: str
    duplicate: bool
    """Whether the job already had this signal, with the same value."""


class NewSignal:
    """A signal, validated and encoded at the time of the call."""

    def __init__(self, job: str | JobKey, name: str, value: object) -> None:
        self.target = _target(job)
        """Either `id`, or `type` and `key`."""
        if not is_text(name, MAX_NAME_BYTES):
            detail = f"the name of the signal is invalid: expected a string of 1 to {MAX_NAME_BYTES} bytes without NUL"
            raise api_error(400, {"code": "bad_request", "detail": detail})
        self.name = name
        self.value = encode(value, "value")
        """As JSON."""
        if len(self.value) > MAX_VALUE_BYTES:
            problem = {"code": "too_large", "detail": f"the value of the signal is larger than {MAX_VALUE_BYTES} bytes"}
            raise api_error(413, {**problem, "hint": "store the data elsewhere, and send a reference"})
        self.json = b'%s,"value":%s}' % (encode({**self.target, "name": name}, "signal")[:-1], self.value)
        """The signal as the HTTP API takes it."""


def _target(job: str | JobKey) -> dict[str, str]:
    if isinstance(job, JobKey):
        target = {"type": name_of(job.type), "key": job.key}
    else:
        target = {"id": job}
    if not all(isinstance(text, str) and text and "\0" not in text for text in target.values()):
        raise TypeError(f"{job!r} doesn't name a job: expected its id or `JobKey(type, key)`, with strings")
    return target

"""Keeps secrets out of what a worker reports to the daemon, and out of its own log."""

import logging
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from ..handler import answers
from ..workflow import failure
from .attempt import MAX_LOG_CHARS
from .secrets import Secrets

_CAUSE = "\ncaused by: "


def redact_request(secrets: Secrets, fields: Mapping[str, Any]) -> Mapping[str, Any]:
    """Takes the fields of any request about an attempt. Redacts its texts, and withholds a result that has a secret."""
    if not secrets:
        return fields
    redacted = dict(fields)
    if "error" in fields:
        redacted["error"] = redact_error(secrets, fields["error"])
    if "withheld" in fields:
        redacted["withheld"] = redact_error(secrets, fields["withheld"])
    if "message" in fields:
        redacted["message"] = secrets.redact(fields["message"])
    if "lines" in fields:
        redacted["lines"] = [
            {**line, "message": _redact_within(secrets, line["message"], MAX_LOG_CHARS)} for line in fields["lines"]
        ]
    if "failure" in fields:
        redacted["failure"] = _redact_failure(secrets, fields["failure"])
    if "result" in fields and (name := secrets.whole_in(bytes(fields["result"]).decode())):
        del redacted["result"]
        redacted["withheld"] = f"it contains the secret {name}"
    return redacted


def redact_error(secrets: Secrets, text: str) -> str:
    """`described` may have cut each exception of a chain to its share of the text."""
    *outer, innermost = text.split(_CAUSE)
    share = answers.MAX_TEXT // (len(outer) + 1)
    redacted = [secrets.redact(part, is_truncated=len(part) == share) for part in outer]
    is_truncated = len(innermost) == share or len(text) >= answers.MAX_TEXT
    return _CAUSE.join([*redacted, secrets.redact(innermost, is_truncated)])


def _redact_failure(secrets: Secrets, failed: failure.Failure) -> failure.Failure:
    has_secret_code = isinstance(failed.code, str) and secrets.redact(failed.code) != failed.code
    return replace(
        failed,
        name=secrets.redact(failed.name),
        message=_redact_within(secrets, failed.message, failure.MAX_TEXT),
        code=None if has_secret_code else failed.code,
    )


def _redact_within(secrets: Secrets, text: str, limit: int) -> str:
    """Redacts a text that was cut to `limit` characters if it was longer."""
    return secrets.redact(text, is_truncated=len(text) >= limit)


class LogFilter(logging.Filter):
    """Redacts a record, with its exception."""

    def __init__(self, secrets: Secrets) -> None:
        super().__init__()
        self._secrets = secrets

    def filter(self, record: logging.LogRecord) -> bool:
        if not self._secrets:
            return True
        text = logging.Formatter().format(record)
        redacted = self._secrets.redact(text)
        if redacted != text:
            # A log handler would format the exception again, so its traceback becomes part of the message.
            record.msg = record.message = redacted
            record.args = record.exc_info = record.exc_text = record.stack_info = None
        return True

"""The daemon's checks of new jobs, as far as they don't depend on its settings."""

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from datetime import datetime

from ..errors import api_error
from .new_job import NewJob

_NAME = re.compile(r"[A-Za-z0-9_.-]{1,64}")
_NAME_RULE = "1 to 64 of the characters A-Z a-z 0-9 _ . -"
_TRACEPARENT = re.compile(r"[0-9a-f]{2}-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}(-.*)?")
_MAX_MS = 1000 * 366 * 86_400_000
_RANGES = {
    "priority": (-32768, 32767, ""),
    "max_attempts": (1, 2**32 - 1, ""),
    "in_": (0, _MAX_MS, " ms"),
    "timeout": (1, _MAX_MS, " ms"),
    "unique_for": (0, _MAX_MS, " ms"),
    "start_within": (1000, _MAX_MS, " ms"),
}
_NEEDS = {"unique_for": "key", "replace": "key", "max_wait": "replace"}
_CONFLICTS = [("at", "in_"), ("replace", "after"), ("replace", "after_settled")]


def validate(jobs: Sequence[NewJob], *, by_sql: bool) -> None:
    """Raises `BadRequest` if a job is invalid or, with `by_sql`, has an option that only the daemon supports."""
    refs = Counter(job.ref for job in jobs)
    errors = []
    for index, job in enumerate(jobs):
        problems = list(problems_of(job))
        if job.ref is not None and refs[job.ref] > 1:
            problems.append(f"the ref `{job.ref}` is used more than once")
        if by_sql and job.options.get("replace"):
            problems.append("`replace` needs the daemon: enqueue this job without `connection=`, after the commit")
        if problems:
            errors.append({"index": index, "detail": "; ".join(problems)})
    if errors:
        problem = errors[0] if len(jobs) == 1 else {"detail": "some jobs are invalid", "errors": errors[:20]}
        raise api_error(400, {"code": "bad_request", **problem})


def problems_of(job: NewJob) -> Iterator[str]:
    """Yields the reasons for which the daemon would refuse a job."""
    options = {name: value for name, value in job.options.items() if value != [] and (name != "replace" or value)}
    if not _matches(_NAME, job.type):
        yield f"{job.type!r} is not a job type: expected {_NAME_RULE}"
    for name, (low, high, unit) in _RANGES.items():
        value = options.get(name, low)
        if isinstance(value, bool) or not isinstance(value, int) or not low <= value <= high:
            yield f"`{name}` is {value!r}{unit}: expected an integer from {low} to {high}"
    for name, max_bytes in (("key", 1024), ("group", 255)):
        if name in options and not is_text(options[name], max_bytes):
            yield f"`{name}` is invalid: expected a string of 1 to {max_bytes} bytes without NUL"
    if "at" in options and not isinstance(options["at"], datetime):
        yield "`at` is invalid: expected a datetime"
    if not all(is_text(parent, 255) for parent, _ in job.parents()):
        yield "`after` or `after_settled` is invalid: expected job ids as strings"
    if "traceparent" in options and not _matches(_TRACEPARENT, options["traceparent"]):
        yield "`traceparent` is invalid: expected a W3C Trace Context header"
    yield from (f"`{a}` needs `{b}`" for a, b in _NEEDS.items() if a in options and b not in options)
    yield from (f"`{a}` and `{b}` cannot be used together" for a, b in _CONFLICTS if a in options and b in options)
    tags = options.get("tags", {})
    if len(tags) > 32:
        yield "there are more than 32 tags"
    for name, value in tags.items():
        if not _matches(_NAME, name) or name == "jobq.hook":
            yield f"{name!r} is not a tag name: expected {_NAME_RULE}, other than jobq.hook"
        if not is_text(value, 255):
            yield f"the tag `{name}` is invalid: expected a string of 1 to 255 bytes without NUL"


def _matches(pattern: re.Pattern[str], value: object) -> bool:
    return isinstance(value, str) and pattern.fullmatch(value) is not None


def is_text(value: object, max_bytes: int) -> bool:
    return isinstance(value, str) and 1 <= len(value.encode()) <= max_bytes and "\0" not in value

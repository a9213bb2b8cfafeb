"""Jobs to be enqueued."""

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from typing import Any, Protocol, TypedDict, Unpack

from .duration import Duration, milliseconds
from .encoding import encode, to_json
from .job_type import P, Payload, TypeName, job_type_of, name_of


class JobOptions(TypedDict, total=False):
    """Options for a new job. Omitted options default to the job type's settings.

    A duration is a number of seconds, a timedelta, or text such as `"1h 30m"`.
    """

    in_: Duration
    """Start after this delay."""
    at: datetime
    """Start at this time. It must have a time zone."""
    priority: int
    """From -32768 to 32767. Higher runs first."""
    max_attempts: int
    timeout: Duration
    """The time limit of each attempt."""
    key: str
    """A unique key. While an unfinished job of the same type holds it, nothing is added."""
    replace: bool
    """Replace the waiting job that holds the key."""
    max_wait: Duration
    """With `replace`: start no later than this long after the job was first enqueued."""
    unique_for: Duration
    """Hold the key for this long, even if the job completes sooner."""
    group: str
    """The job's group. A type's groups are served round-robin."""
    tags: Mapping[str, str]
    """Name-value pairs that you can filter jobs by."""
    start_within: Duration
    """Cancel the job if it hasn't started this long after it is due."""
    after: Sequence[str]
    """Start when the jobs with these ids have completed."""
    after_settled: Sequence[str]
    """Start when the jobs with these ids have finished, whatever the outcome."""
    traceparent: str
    """The W3C Trace Context of the trace that the job continues."""


_DURATIONS = {"in_", "timeout", "max_wait", "unique_for", "start_within"}


class NewJob:
    """A job for `enqueue_many`. Later jobs in the same call can name its `ref` in `after` and `after_settled`.

    The payload is encoded immediately, so later changes to it have no effect. It defaults to `{}`.
    """

    def __init__(
        self,
        type: TypeName[P],
        payload: Payload[P] = None,
        *,
        ref: str | None = None,
        **options: Unpack[JobOptions],
    ) -> None:
        if unknown := options.keys() - JobOptions.__annotations__.keys():
            expected = ", ".join(JobOptions.__annotations__)
            raise TypeError(f"a job has no option {', '.join(sorted(unknown))}: expected one of {expected}")
        self.type = name_of(type)
        self.payload = encode_payload(type, payload)
        """As JSON."""
        self.ref = ref
        self.options = {name: _normalize(name, value) for name, value in options.items() if value is not None}
        """With durations in milliseconds."""
        self.fields = {name.rstrip("_"): f"{v}ms" if name in _DURATIONS else v for name, v in self.options.items()}
        """The options as the HTTP API takes them."""
        head = encode({"type": self.type, **self.fields, **({} if ref is None else {"ref": ref})}, "job")
        self.json = b'%s,"payload":%s}' % (head[:-1], self.payload)
        """The job as the HTTP API takes it."""

    def parents(self) -> list[tuple[str, bool]]:
        """Returns the id or ref of each parent, with whether any outcome satisfies it. Those of `after` come last."""
        kinds = {"after_settled": True, "after": False}
        return [(parent, any_end) for name, any_end in kinds.items() for parent in self.options.get(name, ())]


def encode_payload(type: TypeName[P], payload: Payload[P]) -> bytes:
    """Encodes a payload, which defaults to `{}`. Raises `EncodingError` if it doesn't match its declared type."""
    text = "{}" if payload is None else to_json(payload, "payload")
    if not isinstance(type, str):
        job_type_of(type).decode(text)
    return text.encode()


def _normalize(name: str, value: Any) -> Any:
    if name in _DURATIONS:
        return milliseconds(value)
    if name == "at" and isinstance(value, datetime) and value.utcoffset() is None:
        raise ValueError("`at` has no time zone: set tzinfo, such as timezone.utc, or call astimezone() on local time")
    if name in ("after", "after_settled"):
        return [value] if isinstance(value, str) else list(value)
    return dict(value) if name == "tags" else value


class _Encoded(Protocol):
    json: bytes


def json_array(jobs: Iterable[_Encoded]) -> bytes:
    return b"[%s]" % b",".join(job.json for job in jobs)

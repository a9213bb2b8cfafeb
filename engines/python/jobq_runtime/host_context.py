"""The `Context` of an attempt that runs in the host."""

from datetime import datetime, timezone

from componentize_py_types import Err
from wit_world.imports import context, http, queue

import jobq

from jobq.answers import unicode
from jobq.context import instant
from jobq.duration import milliseconds
from jobq.encoding import to_json
from jobq.follow_up import FollowUp


class HostContext(jobq.Context):
    """Arguments are converted first, because a value of the wrong type would trap in componentize-py."""

    @property
    def enqueued_at(self) -> datetime:
        return instant(context.enqueued_at_ms())

    @property
    def scheduled_at(self) -> datetime:
        return instant(context.scheduled_at_ms())

    @property
    def started_at(self) -> datetime:
        return instant(context.started_at_ms())

    @property
    def timeout(self) -> float:
        return context.timeout_ms() / 1000

    @property
    def memory_limit(self) -> int:
        return context.memory_limit()

    @property
    def fuel_limit(self) -> int | None:
        return context.fuel_limit()

    def remaining_seconds(self) -> float:
        return context.remaining_ms() / 1000

    def is_cancelled(self) -> bool:
        return context.is_cancelled()

    def progress(self, percent: float, message: str = "") -> None:
        context.progress(round(min(max(percent, 0), 100)), unicode(str(message)))

    def _now(self) -> datetime:
        return datetime.now(timezone.utc)

    def _enqueue(self, step: str | None, job: FollowUp) -> str:
        options = dict(job.options)
        delay_ms, key = options.pop("in", None), options.pop("key", None)
        priority, max_attempts = options.pop("priority", None), options.pop("max_attempts", None)
        new = queue.NewJob(unicode(job.type), job.payload_json, priority, delay_ms, max_attempts, key and unicode(key))
        try:
            return queue.enqueue_in(step and unicode(step), new, to_json(options, "an option of a follow-up job"))
        except Err as error:
            raise jobq.Refused(error.value.value) from None

    def _send(self, request: jobq.Request) -> jobq.Response:
        timeout_ms = None if request.timeout is None else min(milliseconds(request.timeout), 2**32 - 1)
        sent = http.Request(
            request.method, request.url, request.headers, request.body, timeout_ms, request.max_redirects
        )
        try:
            response = http.send(sent)
        except Err as error:
            raise http_error(request, error.value) from None
        return jobq.Response(response.status, response.headers, response.body, response.url)


def http_error(request: jobq.Request, error: http.HttpError) -> jobq.HttpError:
    label = request.label
    match error:
        case http.HttpError_Denied(why):
            return jobq.http.Denied(label, f": {why}")
        case http.HttpError_Invalid(why):
            return jobq.http.InvalidRequest(label, f": {why}")
        case http.HttpError_TimedOut():
            return jobq.http.Timeout(label, f": no complete response within {request.timeout:.3g} s")
        case http.HttpError_TooLarge(limit):
            remedy = "raise the job type's `max_response`, and stream large bodies with urllib, requests or httpx"
            return jobq.http.TooLarge(label, f": the body has more than {limit} bytes; {remedy}")
        case http.HttpError_Connect(why):
            return jobq.http.ConnectError(label, f": {why}")
        case http.HttpError_Tls(why):
            return jobq.http.TlsError(label, f": {why}")
        case http.HttpError_Broken(why):
            return jobq.http.ProtocolError(label, f": {why}")

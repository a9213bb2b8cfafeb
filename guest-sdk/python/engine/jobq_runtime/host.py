"""The SDK's `Host`, on the imports of wit/handler.wit."""

import os
import time
from datetime import UTC, datetime

from componentize_py_types import Err
from wit_world.imports import context, http, queue

import jobq
from jobq.handler.host import Details
from jobq.values.duration import milliseconds
from jobq.values.encoding import printable, to_json

from .workflow_host import WorkflowHost

# The options that `new-job` has a field for.
OWN_FIELDS = ("in", "at", "priority", "max_attempts", "key")


class Host(WorkflowHost):
    """Implements `jobq.handler.host.Host`."""

    def details(self) -> Details:
        return Details(
            enqueued_at=instant(context.enqueued_at_ms()),
            scheduled_at=instant(context.scheduled_at_ms()),
            started_at=instant(context.started_at_ms()),
            timeout=context.timeout_ms() / 1000,
            memory_limit=context.memory_limit(),
            fuel_limit=context.fuel_limit(),
            traceparent=os.environ.get("TRACEPARENT"),
        )

    def remaining_seconds(self) -> float:
        return context.remaining_ms() / 1000

    def is_cancelled(self) -> bool:
        return context.is_cancelled()

    def progress(self, percent: int, message: str) -> None:
        context.progress(percent, message)

    def withhold_result(self, reason: str) -> None:
        context.withhold_result(reason)

    def enqueue(self, step: str | None, job: jobq.NewJob) -> str:
        option = job.options.get
        delay_ms = milliseconds(option("at").timestamp() - time.time()) if option("at") else option("in_")
        new = queue.NewJob(
            job.type, job.payload.decode(), option("priority"), delay_ms, option("max_attempts"), option("key")
        )
        others = {name: value for name, value in job.fields.items() if name not in OWN_FIELDS}
        try:
            return queue.enqueue_in(step and printable(step), new, to_json(others, "options"))
        except Err as error:
            raise jobq.Refused(error.value.value) from None

    def send(self, request: jobq.Request) -> jobq.Response:
        timeout_ms = None if request.timeout is None else min(milliseconds(request.timeout), 2**32 - 1)
        sent = http.Request(
            request.method, request.url, request.headers, request.body, timeout_ms, request.max_redirects
        )
        try:
            response = http.send(sent)
        except Err as error:
            raise http_error(request, error.value) from None
        return jobq.Response(response.status, response.headers, response.body, response.url)


def instant(ms: int) -> datetime:
    return datetime.fromtimestamp(ms / 1000, UTC)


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

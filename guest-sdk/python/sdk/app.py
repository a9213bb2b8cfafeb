"""Connects handler.py to the host. The only file that needs WebAssembly, and the entry point for componentize-py.

Everything at the top of a module runs once, while the component is built; every attempt starts from there.
"""

from jobq import preload

preload.before_the_handler()

import gc
import json
import logging
import os
import sys
from datetime import datetime

import handler
import jobq
from componentize_py_types import Err
from jobq import steps
from jobq.answers import answer_to, described, unicode
from jobq.context import instant
from jobq.duration import milliseconds
from jobq.encoding import to_json
from jobq.payload import payload_reader
from wit_world import exports
from wit_world.imports import context, http, log, queue, types
from wit_world.imports import steps as host_steps

preload.after_the_handler()

read_payload = payload_reader(handler.handle)


class Handler(exports.Handler):
    def handle(self, job: types.Job) -> str:
        try:
            payload = read_payload(job.payload)
            result = handler.handle(payload, HostContext(job.id, job.job_type, job.attempt, job.max_attempts))
            return "" if result is None else result_text(result)
        except BaseException as error:
            raise Err(job_error(answer_to(error))) from None
        finally:
            sys.stdout.flush()  # a last line without a newline


def result_text(result: object) -> str:
    try:
        return to_json(result, "the result")
    except TypeError as error:
        # Another attempt would repeat the work for nothing.
        raise jobq.Fatal(str(error)) from None


def job_error(answer: jobq.Answer) -> types.JobError:
    message = unicode(str(answer))
    match answer:
        case jobq.RetryAfter():
            return types.JobError_RetryAfter(types.DelayedRetry(message, milliseconds(answer.seconds)))
        case jobq.Snooze():
            return types.JobError_Snooze(milliseconds(answer.seconds))
        case jobq.Fatal():
            return types.JobError_Fatal(message)
        case _:
            return types.JobError_Retry(message)


class HostContext(jobq.Context):
    """The running attempt. A value of the wrong type would make componentize-py end the attempt, hence the conversions."""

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

    def enqueue(self, job: jobq.FollowUp) -> str:
        job.check()
        payload = to_json(job.payload, "the payload of a follow-up job")
        delay_ms = None if job.delay_seconds is None else milliseconds(job.delay_seconds)
        unique_key = None if job.unique_key is None else unicode(job.unique_key)
        new = queue.NewJob(unicode(job.job_type), payload, job.priority, delay_ms, job.max_attempts, unique_key)
        try:
            return queue.enqueue_in(self._current_step, new, to_json(job.options, "the options of a follow-up job"))
        except Err as error:
            raise jobq.Refused(error.value.value) from None

    def _send(self, request: jobq.Request) -> jobq.Response:
        timeout_ms = None if request.timeout is None else min(milliseconds(request.timeout), 2**32 - 1)
        sent = http.Request(request.method, request.url, request.headers, request.body, timeout_ms, request.max_redirects)
        try:
            response = http.send(sent)
        except Err as error:
            raise http_error(request, error.value) from None
        return jobq.Response(response.status, response.headers, response.body, response.url)

    def _begin(self, name: str) -> steps.Started:
        try:
            started = host_steps.begin(unicode(name))
        except Err as error:
            raise step_error(name, error.value) from None
        return steps.Started(started.value, started.interrupted)

    def _finish(self, name: str, value: bytes) -> None:
        try:
            host_steps.finish(unicode(name), value)
        except Err as error:
            raise step_error(name, error.value) from None

    def _forget(self, name: str) -> None:
        try:
            host_steps.forget(unicode(name))
        except Err as error:
            raise step_error(name, error.value) from None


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
            return jobq.http.TooLarge(label, f": the body has more than {limit} bytes")
        case http.HttpError_Connect(why):
            return jobq.http.ConnectError(label, f": {why}")
        case http.HttpError_Tls(why):
            return jobq.http.TlsError(label, f": {why}")
        case http.HttpError_Broken(why):
            return jobq.http.ProtocolError(label, f": {why}")


def step_error(name: str, error: host_steps.StepError) -> jobq.Answer:
    match error:
        case host_steps.StepError_TooLarge(limit):
            return steps.too_large(name, limit)
        case host_steps.StepError_TooMany(limit):
            return steps.too_many(name, limit)
        case host_steps.StepError_Duplicate():
            return steps.duplicate(name)
        case host_steps.StepError_LeaseLost():
            return steps.LeaseLost(name)
        case host_steps.StepError_Invalid(why):
            return steps.invalid(name, why)


class HostLog(logging.Handler):
    """Sends log records to the host."""

    def handle(self, record: logging.LogRecord) -> bool:
        # Without the lock, because there are no threads.
        if self.filters and not self.filter(record):
            return False
        self.emit(record)
        return True

    def emit(self, record: logging.LogRecord) -> None:
        log.write(level_of(record.levelno), unicode(self.format(record)))


class LogFormatter(logging.Formatter):
    def format(self, record: logging.LogRecord) -> str:
        return super().format(record) if record.exc_info or record.stack_info else record.getMessage()

    def formatException(self, ei: logging._SysExcInfoType) -> str:
        return described(ei[1]) if ei[1] is not None else ""


def level_of(number: int) -> log.Level:
    if number >= logging.ERROR:
        return log.Level.ERROR
    if number >= logging.WARNING:
        return log.Level.WARN
    return log.Level.INFO if number >= logging.INFO else log.Level.DEBUG


def start_logging() -> None:
    # What the host doesn't take needn't be looked up for every record: the caller, the thread, the process.
    logging._srcfile = None
    for what in ("logThreads", "logProcesses", "logMultiprocessing", "logAsyncioTasks"):
        setattr(logging, what, False)
    to_host = HostLog()
    to_host.setFormatter(LogFormatter())
    # Libraries log URLs and headers at DEBUG, tokens included. httpx does so at INFO.
    logging.basicConfig(level=logging.INFO, handlers=[to_host])
    for name, default in (("handler", logging.DEBUG), ("httpx", logging.WARNING)):
        logger = logging.getLogger(name)
        logger.setLevel(logger.level or default)


def warm_up() -> None:
    """Runs what every attempt runs, so that the component has it specialized by the interpreter, and its caches filled."""
    write = log.write
    log.write = lambda level, message: None
    logger = logging.getLogger("handler")
    for _ in range(20):
        for payload in ("{}", "null", '{"n": 1, "name": "é", "items": [1.5, true, null, {"at": "x"}]}'):
            try:
                read_payload(payload)
            except jobq.Fatal:
                pass
        values: tuple[object, ...] = (1, "text", 1.5, True, None, [], {}, ())
        for value in values:
            logger.info("warm-up %s", value)
            logger.info("warm-up %s of %s", value, value)
            result_text({"n": value})
        HostContext("id", "type", 1, 3)
        os.environ["JOBQ_WARM_UP"] = "1"
        del os.environ["JOBQ_WARM_UP"]
    log.write = write
    # Makes the tables of the locale.
    datetime.strptime("2026", "%Y")


start_logging()
warm_up()

# What was made so far is never collected, so that a collection doesn't touch all of its memory.
gc.collect()
gc.freeze()

"""Runs one attempt, starting from the memory that the build has saved."""

import contextlib
import inspect
import logging
from collections.abc import Callable
from typing import Any

from componentize_py_types import Err
from wit_world.imports import jobq_handler_types as types

from ..answers import Answer, Fatal, RetryAfter, Snooze, answer_to, unicode
from ..duration import milliseconds
from ..encoding import to_json
from ..payload import payload_reader
from . import environment, event_loop, logs, lost_work, shutdown, threads
from .host_context import HostContext
from .imports import assumptions, generators


class Handler:
    """The function `handle` of the project."""

    def __init__(self) -> None:
        import handler

        if not callable(getattr(handler, "handle", None)):
            raise Fatal("handler.py must define a function `handle(payload, ctx)`")
        self.handle: Callable[..., Any] = handler.handle
        self.read_payload = payload_reader(self.handle)
        logs.start()


# None if the build couldn't import the handler ahead of time.
preloaded: Handler | None = None


def run(job: types.Job) -> str:
    try:
        result = call_handler(job)
    except BaseException as error:
        failure = job_error(answer_to(error))
        # The handler's own error says more than one from cleaning up after it.
        with contextlib.suppress(Exception):
            shutdown.run()
        raise Err(failure) from None
    try:
        shutdown.run()
    except BaseException as error:
        raise Err(job_error(answer_to(error))) from None
    return result


def call_handler(job: types.Job) -> str:
    generators.seed()
    environment.load()
    if reason := assumptions.first_broken():
        assumptions.undo_imports()
        handler = Handler()
        logging.getLogger("handler").debug("all modules were imported again, because one depends on %s", reason)
    else:
        handler = preloaded or Handler()
    ctx = HostContext(job.id, job.job_type, job.attempt, job.max_attempts)
    result = handler.handle(handler.read_payload(job.payload), ctx)
    if not isinstance(result, dict) and inspect.isawaitable(result):
        result = event_loop.run(result)
    ctx._check_steps_were_awaited()
    lost_work.check()
    threads.raise_unnoticed()
    return "" if result is None else result_text(result)


def result_text(result: object) -> str:
    try:
        return to_json(result, "the result")
    except TypeError as error:
        # Another attempt would repeat the work for nothing.
        raise Fatal(str(error)) from None


def job_error(answer: Answer) -> types.JobError:
    message = unicode(str(answer))
    match answer:
        case RetryAfter():
            return types.JobError_RetryAfter(types.DelayedRetry(message, milliseconds(answer.seconds)))
        case Snooze():
            return types.JobError_Snooze(milliseconds(answer.seconds))
        case Fatal():
            return types.JobError_Fatal(message)
        case _:
            return types.JobError_Retry(message)

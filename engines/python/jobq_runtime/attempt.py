"""Runs one attempt, starting from the memory that loading the script has left."""

import contextlib

from componentize_py_types import Err
from jobq.handler.answers import Answer, Fatal, RetryAfter, Snooze, answer_to
from jobq.handler.context import Context
from jobq.handler.function import encode_result, is_pending
from jobq.values.duration import milliseconds
from jobq.values.encoding import printable
from wit_world.imports import context
from wit_world.imports import jobq_handler_types as types

from . import event_loop, futures, lost_work, shutdown, stored_steps, threads
from .host import Host
from .script.errors import add_advice
from .script.program import Program


def run(program: Program, job: types.Job) -> str:
    try:
        result = call_and_finish(program, job)
    except BaseException as error:
        add_advice(error)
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


def call_and_finish(program: Program, job: types.Job) -> str:
    try:
        result = call_handler(program, job)
        raise_lost()
        context.returned(result)
        event_loop.finish()
        raise_lost()
        futures.raise_unnoticed()
    except BaseException as error:
        stored_steps.check(error)
        raise
    return result


def call_handler(program: Program, job: types.Job) -> str:
    handler = program.resume()
    ctx = Context(job.id, job.job_type, job.attempt, job.max_attempts, Host())
    result = handler.call(job.payload, ctx)
    if is_pending(result):
        result = event_loop.run(result, ctx._workflow)
    return encode_result(result)


def raise_lost() -> None:
    """Raises a failure that the handler hasn't noticed, and that no remaining task can retrieve."""
    lost_work.check()
    threads.raise_unnoticed()
    futures.raise_reported()


def job_error(answer: Answer) -> types.JobError:
    message = printable(str(answer))
    match answer:
        case RetryAfter():
            return types.JobError_RetryAfter(types.DelayedRetry(message, milliseconds(answer.seconds)))
        case Snooze():
            return types.JobError_Snooze(milliseconds(answer.seconds))
        case Fatal():
            return types.JobError_Fatal(message)
        case _:
            return types.JobError_Retry(message)

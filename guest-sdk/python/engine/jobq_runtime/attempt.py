"""Runs one attempt, starting from the memory that loading the script, or the previous attempt, has left."""

import contextlib
import contextvars

from componentize_py_types import Err
from jobq.handler.answers import Answer, Fatal, RetryAfter, Snooze, answer_to
from jobq.handler.context import Context
from jobq.handler.function import Handler, encode_result, is_pending
from jobq.values.duration import milliseconds
from jobq.values.encoding import printable
from wit_world.imports import context
from wit_world.imports import jobq_handler_types as types

from . import event_loop, futures, left_over, lost_work, shutdown, stored_steps, threads
from .host import Host
from .script.errors import add_advice
from .script.program import Program


def run(program: Program, job: types.Job) -> str:
    ctx = Context(job.id, job.job_type, job.attempt, job.max_attempts, Host())
    try:
        result = call_and_finish(program, job.payload, ctx)
    except BaseException as error:
        add_advice(error)
        failure = job_error(answer_to(error))
        # The handler's own error says more than one from cleaning up after it.
        with contextlib.suppress(Exception):
            shutdown.run()
        raise Err(failure) from None
    try:
        if shutdown.is_needed():
            shutdown.run()
        else:
            prepare_next_attempt(ctx)
    except BaseException as error:
        raise Err(job_error(answer_to(error))) from None
    return result


def call_and_finish(program: Program, payload: str, ctx: Context) -> str:
    try:
        handler = program.resume()
        # The context variables that the handler sets must not reach the next attempt.
        result = contextvars.copy_context().run(call_handler, handler, payload, ctx)
        raise_lost()
        context.returned(result)
        event_loop.finish()
        if shutdown.is_needed():
            event_loop.cancel()
        raise_lost()
        futures.raise_unnoticed()
    except BaseException as error:
        stored_steps.check(error)
        raise
    return result


def call_handler(handler: Handler, payload: str, ctx: Context) -> str:
    left_over.started_by.set(left_over.running)
    result = handler.call(payload, ctx)
    if is_pending(result):
        result = event_loop.run(result, ctx._workflow)
    return encode_result(result, ctx)


def prepare_next_attempt(ctx: Context) -> None:
    """Ends the attempt in an instance that goes on. Its tasks, timers and connections remain."""
    shutdown.pause()
    futures.end_attempt()
    left_over.end_attempt()
    ctx._host.__class__ = left_over.Ended
    ctx.__class__ = left_over.Ended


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

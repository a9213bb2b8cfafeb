"""Runs one attempt, starting from the memory that loading the script has left."""

import contextlib
import inspect

from componentize_py_types import Err
from jobq.answers import Answer, Fatal, RetryAfter, Snooze, answer_to, unicode
from jobq.duration import milliseconds
from jobq.encoding import to_json
from wit_world.imports import context
from wit_world.imports import jobq_handler_types as types

from . import event_loop, futures, lost_work, shutdown, stored_steps, threads
from .host_context import HostContext
from .host_steps import HostSteps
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
    ctx = HostContext(job.id, job.job_type, job.attempt, job.max_attempts, HostSteps())
    workflow = ctx._workflow
    payload = handler.read_payload(job.payload)
    try:
        with workflow.watching():
            result = handler.handle(payload, ctx) if handler.takes_context else handler.handle(payload)
    except BaseException:
        workflow.raise_if_stopped()
        raise
    if not isinstance(result, dict) and inspect.isawaitable(result):
        result = event_loop.run(result, workflow)
    else:
        workflow.check_return()
    return "" if result is None else result_text(result)


def raise_lost() -> None:
    """Raises a failure that the handler hasn't noticed, and that no remaining task can retrieve."""
    lost_work.check()
    threads.raise_unnoticed()
    futures.raise_reported()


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

"""The host's steps and waits, as the SDK's `Workflow` needs them."""

import json
from collections.abc import Callable
from types import FrameType
from typing import Any

from componentize_py_types import Err
from wit_world.imports import steps as host_steps

import jobq
from jobq import steps
from jobq.answers import unicode
from jobq.failures import StepFailure
from jobq.scheduler import First, Wait

from . import futures, lost_work, stored_steps, threads
from .files.archive import is_library
from .shutdown import flush_output


class HostSteps:
    """Arguments are converted first, because a value of the wrong type would trap in componentize-py."""

    def start(self, name: str) -> steps.Started:
        lost_work.check()
        match call(name, host_steps.start, unicode(name)):
            case host_steps.StepState_Finished(value):
                return steps.Started(value=value)
            case host_steps.StepState_Failed(caught):
                failure = StepFailure(caught.failure.message, caught.failure.details, caught.caught_by)
                return steps.Started(failure=failure)
            case state:
                return steps.Started(interrupted=state.value)

    def end(self, name: str, outcome: bytes | StepFailure, is_ordered: bool) -> None:
        if isinstance(outcome, StepFailure):
            ended = host_steps.StepOutcome_Failed(host_steps.Failure(outcome.message, outcome.details))
        else:
            lost_work.check()
            threads.raise_unnoticed(name)
            futures.raise_unnoticed(name)
            ended = host_steps.StepOutcome_Finished(outcome)
        call(name, host_steps.end, unicode(name), ended, is_ordered)

    def retry(self, name: str) -> None:
        call(name, host_steps.retry, unicode(name))

    def forget(self, name: str) -> None:
        call(name, host_steps.forget, unicode(name))

    def history(self) -> list[str]:
        return call("history", host_steps.history)

    def first(self, waits: list[Wait], suspends: bool) -> First:
        names = "`, `".join(wait.name for wait in waits[:3])
        converted = [host_steps.Wait(unicode(wait.name), condition(wait)) for wait in waits]
        if suspends:
            stored_steps.check()
            # The host may end the attempt instead of returning.
            flush_output()
            return first_wait(call(names, host_steps.wait_for_first, converted))
        polled = call(names, host_steps.poll_waits, converted)
        return first_wait(polled.value) if isinstance(polled, host_steps.Polled_Over) else First(poll_in_ms=polled.value)

    def is_library(self, frame: FrameType) -> bool:
        return is_library(frame.f_code.co_filename)


def condition(wait: Wait) -> host_steps.Condition:
    if wait.for_ms is not None:
        return host_steps.Condition_Sleep(wait.for_ms)
    if wait.ids is not None:
        return host_steps.Condition_Jobs([unicode(id) for id in wait.ids])
    return host_steps.Condition_Signal(wait.timeout_ms)


def first_wait(first: host_steps.FirstWait) -> First:
    match first.outcome:
        case host_steps.WaitOutcome_Signal(value):
            return First(first.index, value)
        case host_steps.WaitOutcome_Jobs(jobs):
            return First(first.index, [finished_job(job) for job in jobs])
        case _:
            return First(first.index)


def finished_job(job: host_steps.FinishedJob) -> jobq.FinishedJob:
    return jobq.FinishedJob(job.id, job.status.name.lower(), json.loads(job.result or "null"), job.error)


def call(name: str, host_function: Callable[..., Any], *arguments: Any) -> Any:
    try:
        return host_function(*arguments)
    except Err as error:
        raise step_error(name, error.value) from None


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

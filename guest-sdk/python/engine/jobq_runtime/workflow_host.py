"""The host's steps and waits, as the SDK's `Workflow` needs them."""

import asyncio
import json
from types import FrameType
from typing import Any

from wit_world.imports import log, workflow

from jobq.handler.answers import Answer, Fatal, RetryAfter, Snooze, answer_to, described
from jobq.values.duration import milliseconds
from jobq.values.encoding import printable
from jobq.workflow.failure import Failure, failure_of
from jobq.workflow.host import is_blocking
from jobq.workflow.step import Outcome, Step, Try
from jobq.workflow.wait import FinishedJob, NotOver, Over, Wait

from . import event_loop, futures, lost_work, shutdown, stored_steps, threads
from .files import unclosed
from .script.errors import add_advice
from .shutdown import flush_output


class WorkflowHost:
    """Implements `jobq.workflow.host.WorkflowHost`.

    Arguments are converted first, because a value of the wrong type would trap in componentize-py.
    """

    async def history(self) -> list[str]:
        return workflow.history()

    async def begin(self, step: Step) -> Try | Outcome | None:
        lost_work.check()
        # Otherwise the host would take what was written outside steps for this step's work.
        unclosed.flush()
        match workflow.begin(printable(step.name), parent_name(step.parent), step.once):
            case workflow.StepState_Open(earlier):
                return Try(step, earlier)
            case workflow.StepState_Finished(value):
                return Outcome(value.decode() or "null")
            case workflow.StepState_Failed(failure):
                return Outcome(read_failure(failure))
            case _:
                return None

    async def finish(self, run: Try, value: str) -> None:
        # A replay skips the step, so its writes must outlast an attempt that is cut off.
        unclosed.flush()
        workflow.finish(printable(run.step.name), value.encode())

    async def fail(self, run: Try, error: BaseException) -> Failure | None:
        name = printable(run.step.name)
        add_advice(error)
        answer = answer_to(error)
        if not isinstance(answer, Snooze):
            log.write(log.Level.WARN, f"step `{name}` failed: {described(error)}")
        stored = workflow.fail(name, write_failure(failure_of(error)), retry_of(answer), run.step.tries)
        return None if stored is None else read_failure(stored)

    async def wait_for_first(self, waits: list[Wait]) -> Over:
        if not is_blocking.get():
            await event_loop.finish_before_suspension()
        stored_steps.check()
        # The host may end the attempt instead of returning.
        flush_output()
        if not shutdown.is_needed_before_suspension():
            return read_first(workflow.wait_for_first(write_waits(waits)))

        polled = await self.poll_waits(waits)
        if isinstance(polled, Over):
            return polled
        shutdown.run_before_suspension()
        workflow.wait_for_first(write_waits(waits))
        # A wait has ended meanwhile. Its outcome is stored, but the handler can't go on without its files.
        raise Snooze(seconds=0)

    async def poll_waits(self, waits: list[Wait]) -> Over | NotOver:
        polled = workflow.poll_waits(write_waits(waits))
        return read_first(polled.value) if isinstance(polled, workflow.Polled_Over) else NotOver(polled.value)

    async def patched(self, id: str, parent: Try | None, is_retired: bool) -> bool:
        if is_retired:
            workflow.retire_patch(printable(id), parent_name(parent))
            return True
        return workflow.patched(printable(id), parent_name(parent))

    def reach(self, name: str) -> None:
        workflow.reach([printable(name)])

    def abort(self, message: str) -> BaseException:
        workflow.abort(printable(message))
        return Fatal(message)

    def raise_unnoticed(self, run: Try) -> None:
        lost_work.check()
        threads.raise_unnoticed(run)
        futures.raise_unnoticed(run)

    def leftover_tasks(self) -> list[asyncio.Future[Any]]:
        return [task for task, _ in stored_steps.unfinished()]

    def is_library(self, frame: FrameType) -> bool:
        return futures.is_in_library(frame)

    def is_handler_thread(self) -> bool:
        return threads.running_tasks == 0


def parent_name(parent: Try | None) -> str | None:
    return None if parent is None else printable(parent.step.name)


def retry_of(answer: Answer) -> workflow.Retry:
    match answer:
        case Fatal():
            return workflow.Retry_Never()
        case RetryAfter():
            return workflow.Retry_After(milliseconds(answer.seconds))
        case Snooze():
            return workflow.Retry_Snooze(milliseconds(answer.seconds))
        case _:
            return workflow.Retry_Backoff()


def write_failure(failure: Failure) -> workflow.Failure:
    code = None if failure.code is None else json.dumps(failure.code, ensure_ascii=False)
    return workflow.Failure(failure.name, failure.message, code, failure.status)


def read_failure(failure: workflow.Failure) -> Failure:
    return Failure(failure.name, failure.message, json.loads(failure.code or "null"), failure.status)


def write_waits(waits: list[Wait]) -> list[workflow.Wait]:
    return [workflow.Wait(printable(wait.name), condition(wait)) for wait in waits]


def condition(wait: Wait) -> workflow.Condition:
    if wait.backoff:
        return workflow.Condition_Backoff()
    if wait.for_ms is not None:
        return workflow.Condition_Sleep(wait.for_ms)
    if wait.ids is not None:
        return workflow.Condition_Jobs([printable(id) for id in wait.ids])
    return workflow.Condition_Signal(wait.timeout_ms)


def read_first(first: workflow.FirstWait) -> Over:
    match first.outcome:
        case workflow.WaitOutcome_Signal(value):
            return Over(first.index, signal=value)
        case workflow.WaitOutcome_Jobs(jobs):
            return Over(first.index, jobs=[read_job(job) for job in jobs])
        case _:
            return Over(first.index)


def read_job(job: workflow.FinishedJob) -> FinishedJob:
    return FinishedJob(job.id, job.status.name.lower(), json.loads(job.result or "null"), job.error)

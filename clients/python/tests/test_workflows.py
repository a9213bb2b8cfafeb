"""Steps and waits in the constructs that only Python has. The scenarios cover what the clients share."""

import asyncio
import sys
import unittest
from collections.abc import Callable
from typing import Any

from jobq_client import AsyncClient, AsyncRunningJob, Fatal, Retry, RunningJob, Snooze, waits

from .daemon import WAIT_TIMEOUT, DaemonTest, wait_until

needs_task_groups = unittest.skipIf(sys.version_info < (3, 11), "task groups need Python 3.11")


def throw(error: Exception) -> None:
    raise error


async def in_task_group(*coroutines: Any) -> list[Any]:
    async with asyncio.TaskGroup() as group:
        tasks = [group.create_task(coroutine) for coroutine in coroutines]
    return [task.result() for task in tasks]


class WorkflowTest(DaemonTest):
    def outcomes(self, id: str) -> list[str]:
        return [attempt["outcome"] for attempt in self.client.get(id).raw["attempts_log"]]

    def signal_when_suspended(self, id: str, name: str, times: int = 1) -> None:
        wait_until("the job is suspended", lambda: self.outcomes(id).count("snoozed") >= times)
        self.client.send_signal(id, name, name)

    def result(self, id: str) -> Any:
        return self.client.wait(id, timeout=WAIT_TIMEOUT).result

    def test_wait_for_limits_a_wait_and_a_replay_agrees(self) -> None:
        async def handler(job: AsyncRunningJob) -> Any:
            try:
                decision = await asyncio.wait_for(job.wait_for_signal("approve"), job.payload)
            except asyncio.TimeoutError:
                decision = "expired"
            decisions.append(decision)
            await job.wait_for_signal("go")
            return decision

        self.start(handler)
        # The job is suspended for the longer timeouts, but not for the shortest.
        for timeout, expected in ((3600, "approve"), (1.5, "expired"), (0.05, "expired")):
            with self.subTest(timeout):
                decisions: list[str] = []
                id = self.client.enqueue("work", timeout).id
                if expected == "approve":
                    self.signal_when_suspended(id, "approve")
                wait_until("the job has decided", lambda: bool(decisions))
                self.client.send_signal(id, "approve", "too late")
                wait_until("the job is suspended", lambda: self.client.get(id).status == "pending")
                self.client.send_signal(id, "go")
                self.assertEqual((self.result(id), set(decisions)), (expected, {expected}))

    def test_the_losers_of_a_race_can_be_cancelled_or_awaited(self) -> None:
        async def handler(job: AsyncRunningJob) -> Any:
            tasks = [asyncio.create_task(job.wait_for_signal(name)) for name in "ab"]
            [first], [second] = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            if job.payload == "await":
                return [first.result(), await second]
            second.cancel()
            return [first.result(), await job.wait_for_signal("c")]

        self.start(handler)
        for payload, expected in (("await", ["b", "a"]), ("cancel", ["b", "c"])):
            id = self.client.enqueue("work", payload).id
            for times, name in enumerate(expected, 1):
                self.signal_when_suspended(id, name, times)
            self.assertEqual(self.result(id), expected)

    def test_a_blocking_handler_can_wait_again_for_the_loser_of_a_race(self) -> None:
        def handler(job: RunningJob) -> Any:
            if job.payload == "child":
                return job.wait_for_signal("finish")
            child = job.step("spawn", lambda: job.enqueue("work", "child", tags={"parent": job.id}))
            done = waits.jobs("done", [child])
            first = job.wait_for_first(done, waits.signal("hurry"))
            second = job.wait_for_first(done, waits.sleep("deadline", "1d"))
            return [first.name, first.value, second.name, second.value[0].result]

        self.start(handler)
        id = self.client.enqueue("work").id
        self.signal_when_suspended(id, "hurry")
        wait_until("the job is suspended again", lambda: self.outcomes(id).count("snoozed") == 2)
        self.client.send_signal(self.tagged(f"parent={id}")[0], "finish", 7)
        self.assertEqual(self.result(id), ["hurry", "hurry", "done", 7])

    @needs_task_groups
    def test_a_task_group_waits_for_signals_sleeps_and_steps(self) -> None:
        async def handler(job: AsyncRunningJob) -> Any:
            step = job.step("step", lambda: ran.append("step"))
            return await in_task_group(job.wait_for_signal("a"), job.sleep("nap", "50ms"), step)

        ran: list[str] = []
        self.start(handler)
        id = self.client.enqueue("work").id
        self.signal_when_suspended(id, "a")
        self.assertEqual((self.result(id), ran), (["a", None, None], ["step"]))

    @needs_task_groups
    def test_a_task_group_keeps_the_meaning_of_an_exception(self) -> None:
        errors = {"fatal": Fatal("no such customer"), "snooze": Snooze(0), "retry": Retry("busy"), "bug": KeyError()}

        async def handler(job: AsyncRunningJob) -> None:
            def fail_once() -> None:
                if error := errors.pop(job.payload, None):
                    raise error

            await in_task_group(in_task_group(job.step("call", fail_once)), job.step("other", lambda: None))

        self.start(handler)
        fatal, snooze, retry, bug = [self.ended(self.client.enqueue("work", name).id) for name in list(errors)]
        self.assertEqual((fatal.status, fatal.attempts, fatal.error), ("dead", 1, "no such customer"))
        self.assertEqual((self.outcomes(snooze.id), snooze.attempts), (["snoozed", "completed"], 1))
        self.assertEqual([self.outcomes(job.id) for job in (retry, bug)], [["failed", "completed"]] * 2)
        self.assertEqual(retry.raw["attempts_log"][0]["error"], "busy")

    @needs_task_groups
    def test_fatal_outweighs_the_other_exceptions_of_a_task_group(self) -> None:
        async def fail(error: Exception) -> None:
            raise error

        async def handler(job: AsyncRunningJob) -> None:
            await in_task_group(fail(Snooze(0)), fail(KeyError()), fail(Fatal("no such customer")))

        self.start(handler)
        job = self.ended(self.client.enqueue("work").id)
        self.assertEqual((job.attempts, job.error), (1, "no such customer"))

    def test_a_replayed_exception_has_its_class_arguments_and_cause(self) -> None:
        class Declined(Exception):
            def __init__(self, *, code: int) -> None:
                super().__init__(f"declined with {code}")
                self.code = code

        def charge() -> None:
            raise Declined(code=51) from FileNotFoundError(2, "no card")

        def handler(job: RunningJob) -> None:
            for name, work in {"card": charge, "lookup": lambda: throw(KeyError("id"))}.items():
                try:
                    job.step(name, work)
                except (Declined, KeyError) as error:
                    seen.append((type(error).__name__, str(error), vars(error), repr(error.__cause__)))
            job.wait_for_signal("go")

        seen: list[object] = []
        self.start(handler)
        id = self.client.enqueue("work").id
        self.signal_when_suspended(id, "go")
        self.result(id)
        self.assertEqual((len(seen), seen[2:]), (4, seen[:2]))

    def test_a_job_is_not_suspended_during_work_outside_steps(self) -> None:
        async def handler(job: AsyncRunningJob) -> Any:
            async def fetch() -> Any:
                # The other job takes longer than a suspension would.
                other = await asyncio.to_thread(lambda: self.result(self.client.enqueue("work", "other").id))
                return await job.step("store", lambda: other)

            if job.payload == "other":
                await job.sleep("nap", "200ms")
                return "fetched"
            return await asyncio.gather(job.wait_for_signal("go"), fetch())

        self.start(handler)
        id = self.client.enqueue("work").id
        wait_until("the job is suspended", lambda: "snoozed" in self.outcomes(id))
        self.assertIn("store", [step["name"] for step in self.client.get(id).raw["steps"]])
        self.client.send_signal(id, "go", "go")
        self.assertEqual(self.result(id), ["go", "fetched"])

    def test_a_wait_that_is_not_awaited_stops_the_job_before_its_next_step(self) -> None:
        async def handler(job: AsyncRunningJob) -> None:
            job.wait_for_signal("approve")  # type: ignore[unused-coroutine]
            await job.step("pay", lambda: paid.append(job.id))

        paid: list[str] = []
        self.start(handler)
        job = self.ended(self.client.enqueue("work").id)
        self.assertEqual((job.attempts, paid), (1, []))
        self.assertIn("`approve` isn't awaited", job.error or "")

    def test_cancelling_a_job_cancels_its_children_only_on_request(self) -> None:
        def handler(job: RunningJob) -> None:
            job.step("spawn", lambda: job.enqueue("other", tags={"parent": job.id}))
            job.sleep("nap", "1d")

        async_client = AsyncClient(self.daemon.url, timeout=WAIT_TIMEOUT)
        cases: list[tuple[Callable[[str], None], str]] = [
            (self.client.cancel, "pending"),
            (lambda id: self.client.cancel(id, children=True), "cancelled"),
            (lambda id: asyncio.run(async_client.cancel(id, children=True)), "cancelled"),
        ]
        self.start(handler)
        for cancel, status in cases:
            id = self.client.enqueue("work").id
            wait_until("the job is suspended", lambda: "snoozed" in self.outcomes(id))
            cancel(id)
            self.assertEqual([self.client.get(child).status for child in self.tagged(f"parent={id}")], [status])

"""Steps and waits in the constructs that only Python has. The scenarios cover what the clients share."""

import asyncio
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from typing import Any
from unittest import mock

from jobq import AsyncClient, Context, Fatal, Retry, RetryAfter, Snooze, StepFailed, Unavailable, waits
from jobq.client.http.transport import Transport

from .daemon import WAIT_TIMEOUT, DaemonTest, wait_until


def throw(error: Exception) -> None:
    raise error


async def fail(error: Exception) -> None:
    raise error


async def in_task_group(*coroutines: Any) -> list[Any]:
    async with asyncio.TaskGroup() as group:
        tasks = [group.create_task(coroutine) for coroutine in coroutines]
    return [task.result() for task in tasks]


class WorkflowTest(DaemonTest):
    def signal_when_suspended(self, id: str, name: str, times: int = 1) -> None:
        wait_until("the job is suspended", lambda: self.outcomes(id).count("snoozed") >= times)
        self.client.send_signal(id, name, name)

    def assert_dead_at_once(self, id: str, pattern: str) -> None:
        job = self.ended(id)
        self.assertEqual((job.status, job.attempts), ("dead", 1))
        self.assertRegex(job.error or "", pattern)

    def test_a_timeout_of_asyncio_around_a_wait_is_fatal(self) -> None:
        async def handler(payload: Any, ctx: Context) -> None:
            with suppress(BaseException):
                await asyncio.wait_for(ctx.wait_for_signal("approve"), 3600)

        self.start(handler)
        self.assert_dead_at_once(self.client.enqueue("work").id, r"timer .*test_workflows.py:\d+ .*`approve`")

    def test_the_timer_of_another_job_does_not_count(self) -> None:
        async def handler(payload: Any, ctx: Context) -> None:
            if payload == "timer":
                asyncio.get_running_loop().call_later(3600, print)
            else:
                await ctx.sleep("nap", "10ms")

        self.start(handler)
        for payload in ("timer", "sleep"):
            self.assertEqual(self.ended(self.client.enqueue("work", payload).id).status, "completed")

    def test_two_signals_that_precede_a_race_have_one_winner(self) -> None:
        async def handler(payload: Any, ctx: Context) -> None:
            tasks = [asyncio.create_task(ctx.wait_for_signal(name)) for name in ("approve", "reject")]
            done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            winners.append([task.result() for task in done])
            await ctx.wait_for_signal("end")

        winners: list[list[str]] = []
        id = self.client.enqueue("work").id
        for name in ("approve", "reject"):
            self.client.send_signal(id, name, name)
        self.start(handler)
        self.signal_when_suspended(id, "end")
        self.result_of(id)
        self.assertEqual(winners, [["approve"]] * 2)

    def test_a_wait_in_another_thread_is_fatal_even_if_the_handler_goes_on_waiting_for_it(self) -> None:
        def handler(payload: Any, ctx: Context) -> None:
            with ThreadPoolExecutor() as pool:
                pool.submit(ctx.wait_for_signal, "approve")
                wait_until("the handler is told to stop", ctx.is_cancelled)

        self.start(handler)
        self.assert_dead_at_once(self.client.enqueue("work").id, "`approve` was called from another thread")

    def test_unwinding_after_a_suspension_may_await_and_call_steps(self) -> None:
        async def handler(payload: Any, ctx: Context) -> None:
            try:
                await ctx.wait_for_signal("go")
            finally:
                await asyncio.sleep(0.01)
                unwound.set()
                await ctx.step("clean up", partial(asyncio.sleep, 0))

        unwound = threading.Event()
        self.start(handler)
        id = self.client.enqueue("work").id
        unwound.wait(WAIT_TIMEOUT)
        self.client.send_signal(id, "go")
        self.result_of(id)
        self.assertEqual(self.outcomes(id), ["snoozed", "completed"])

    def test_a_suspension_releases_a_semaphore_that_jobs_share(self) -> None:
        async def handler(payload: Any, ctx: Context) -> None:
            async def hold() -> None:
                async with slot:
                    await ctx.wait_for_signal("go")

            await asyncio.wait([asyncio.create_task(hold())])

        slot = asyncio.Semaphore()
        self.start(handler)
        ids = [self.client.enqueue("work").id for _ in range(2)]
        for id in ids:
            wait_until("the job is suspended", lambda: "snoozed" in self.outcomes(id))
        for id in ids:
            self.client.cancel(id)

    def test_patched_is_false_only_for_a_job_that_went_past_it(self) -> None:
        async def handler(payload: Any, ctx: Context) -> Any:
            name = "new" if is_deployed.is_set() and ctx.patched("v2") else "old"
            await ctx.wait_for_signal(name)
            return name

        is_deployed = threading.Event()
        self.start(handler)
        old = self.client.enqueue("work").id
        wait_until("the job is suspended", lambda: "snoozed" in self.outcomes(old))
        is_deployed.set()
        new = self.client.enqueue("work").id
        for id, name in ((old, "old"), (new, "new")):
            self.signal_when_suspended(id, name)
            self.assertEqual(self.result_of(id), name)

    def test_the_value_of_a_step_is_still_sent_after_the_timeout(self) -> None:
        """The daemon accepts a late value if its own database was down."""

        async def send_unless_down(transport: Transport, method: str, path: str, *args: Any, **options: Any) -> Any:
            if "step/finish" in path:
                if not has_unwound.is_set():
                    raise Unavailable(503, {})
                was_sent.set()
            return await send(transport, method, path, *args, **options)

        def handler(payload: Any, ctx: Context) -> None:
            try:
                ctx.step("charge", lambda: 1)
            finally:
                has_unwound.set()

        send = Transport.send
        has_unwound = threading.Event()
        was_sent = threading.Event()
        with mock.patch.object(Transport, "send", send_unless_down):
            self.start(handler)
            self.client.enqueue("work", timeout="1s", max_attempts=1)
            self.assertTrue(was_sent.wait(WAIT_TIMEOUT))

    def test_the_losers_of_a_race_can_be_cancelled_or_awaited(self) -> None:
        async def handler(payload: Any, ctx: Context) -> Any:
            tasks = [asyncio.create_task(ctx.wait_for_signal(name)) for name in "ab"]
            [first], [second] = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            if payload == "await":
                return [first.result(), await second]
            second.cancel()
            return [first.result(), await ctx.wait_for_signal("c")]

        self.start(handler)
        for payload, expected in (("await", ["b", "a"]), ("cancel", ["b", "c"])):
            id = self.client.enqueue("work", payload).id
            for times, name in enumerate(expected, 1):
                self.signal_when_suspended(id, name, times)
            self.assertEqual(self.result_of(id), expected)

    def test_a_blocking_handler_can_wait_again_for_the_loser_of_a_race(self) -> None:
        def handler(payload: Any, ctx: Context) -> Any:
            if payload == "child":
                return ctx.wait_for_signal("finish")
            child = ctx.step("spawn", lambda: ctx.enqueue("work", "child", tags={"parent": ctx.job_id}))
            done = waits.jobs("done", [child])
            first = ctx.wait_for_first(done, waits.signal("hurry"))
            second = ctx.wait_for_first(done, waits.sleep("deadline", "1d"))
            return [first.name, first.value, second.name, second.value[0].result]

        self.start(handler)
        id = self.client.enqueue("work").id
        self.signal_when_suspended(id, "hurry")
        wait_until("the job is suspended again", lambda: self.outcomes(id).count("snoozed") == 2)
        self.client.send_signal(self.tagged(f"parent={id}")[0], "finish", 7)
        self.assertEqual(self.result_of(id), ["hurry", "hurry", "done", 7])

    def test_a_task_group_waits_for_signals_sleeps_and_steps(self) -> None:
        async def handler(payload: Any, ctx: Context) -> Any:
            return await in_task_group(ctx.wait_for_signal("a"), ctx.sleep("nap", "50ms"), ctx.step("step", work))

        async def work() -> None:
            ran.append("step")

        ran: list[str] = []
        self.start(handler)
        id = self.client.enqueue("work").id
        self.signal_when_suspended(id, "a")
        self.assertEqual((self.result_of(id), ran), (["a", None, None], ["step"]))

    def test_a_task_group_keeps_the_meaning_of_an_exception(self) -> None:
        errors = {
            "fatal": Fatal("no such customer"),
            "snooze": Snooze(seconds=0),
            "retry": Retry("busy"),
            "bug": KeyError(),
        }

        async def handler(payload: Any, ctx: Context) -> None:
            async def fail_once() -> None:
                if error := errors.pop(payload, None):
                    raise error

            await in_task_group(in_task_group(fail_once()))

        self.start(handler)
        fatal, snooze, retry, bug = [self.ended(self.client.enqueue("work", name).id) for name in list(errors)]
        self.assertEqual((fatal.status, fatal.attempts, fatal.error), ("dead", 1, "no such customer"))
        self.assertEqual((self.outcomes(snooze.id), snooze.attempts), (["snoozed", "completed"], 1))
        self.assertEqual([self.outcomes(job.id) for job in (retry, bug)], [["failed", "completed"]] * 2)
        self.assertEqual(retry.raw["attempts_log"][0]["error"], "busy")

    def test_fatal_outweighs_the_other_exceptions_of_a_task_group(self) -> None:
        async def handler(payload: Any, ctx: Context) -> None:
            await in_task_group(fail(Snooze(seconds=0)), fail(KeyError()), fail(Fatal("no such customer")))

        self.start(handler)
        job = self.ended(self.client.enqueue("work").id)
        self.assertEqual((job.attempts, job.error), (1, "no such customer"))

    def test_a_failure_is_the_same_in_a_replay_and_its_traceback_is_logged(self) -> None:
        class Declined(Exception):
            code = 51
            status_code = 402

        def handler(payload: Any, ctx: Context) -> None:
            try:
                ctx.step("card", lambda: throw(Declined("no funds")), tries=1)
            except StepFailed as error:
                seen.append((error.step, error.name, error.message, error.code, error.status))
            ctx.wait_for_signal("go")

        seen: list[object] = []
        self.start(handler)
        id = self.client.enqueue("work").id
        self.signal_when_suspended(id, "go")
        self.result_of(id)
        self.assertEqual(seen, [("card", "Declined", "no funds", 51, 402)] * 2)
        self.assertRegex(str(self.client.request("GET", f"/v1/jobs/{id}/logs")), "step `card` failed.*at throw")

    def test_a_job_is_dead_instead_of_being_suspended_during_work_outside_steps(self) -> None:
        async def handler(payload: Any, ctx: Context) -> None:
            work = asyncio.to_thread(wait_until, "the handler is told to stop", ctx.is_cancelled)
            await asyncio.gather(ctx.wait_for_signal("go"), work)

        self.start(handler)
        self.assert_dead_at_once(self.client.enqueue("work").id, "can't be suspended for `go`.*test_workflows.py")

    def test_the_losers_of_a_race_may_fail_although_nothing_cancels_them(self) -> None:
        async def handler(payload: Any, ctx: Context) -> str:
            step = ctx.step("slow", partial(fail, RetryAfter("busy", seconds=0.05)), tries=2)
            racers = [ctx.sleep("deadline", 0), ctx.wait_for_signal("reject", timeout="50ms"), step]
            tasks: list[asyncio.Task[Any]] = [asyncio.create_task(racer) for racer in racers]
            if payload == "wait":
                await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            else:
                await next(iter(asyncio.as_completed(tasks)))
            await asyncio.wait(tasks)
            return "done"

        self.start(handler)
        for race in ("wait", "as_completed"):
            self.assertEqual(self.result_of(self.client.enqueue("work", race).id), "done")

    def test_a_step_that_runs_only_once_cannot_contain_steps(self) -> None:
        self.start(lambda _, ctx: ctx.step_once("pay", lambda: ctx.step("inner", int)))
        self.assert_dead_at_once(self.client.enqueue("work").id, "`inner` is inside step `pay`, which runs only once")

    def test_a_wait_that_is_not_awaited_stops_the_job_before_its_next_step(self) -> None:
        async def handler(payload: Any, ctx: Context) -> None:
            async def pay() -> None:
                paid.append(ctx.job_id)

            ctx.wait_for_signal("approve")
            if payload == "async":
                await ctx.step("pay", pay)
            else:
                ctx.step("pay", lambda: paid.append(ctx.job_id))

        paid: list[str] = []
        self.start(handler)
        for kind in ("async", "blocking"):
            self.assert_dead_at_once(self.client.enqueue("work", kind).id, "`approve` isn't awaited")
        self.assertEqual(paid, [])

    def test_cancelling_a_job_cancels_its_children_only_on_request(self) -> None:
        def handler(payload: Any, ctx: Context) -> None:
            ctx.step("spawn", lambda: ctx.enqueue("other", tags={"parent": ctx.job_id}))
            ctx.sleep("nap", "1d")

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

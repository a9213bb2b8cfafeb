"""Work that a handler has left undone, and results that it doesn't have."""

import asyncio
import copy
import dataclasses
import unittest
from contextlib import suppress
from datetime import UTC, datetime

from jobq import Fatal, FinishedJob, Snooze
from jobq.testing import FakeContext, FakeSteps


def total(jobs):
    return sum(job.result or 0 for job in jobs)


def after_wait(handle):
    """Returns the result of a handler that has waited for a completed and a dead job, and may sleep once."""
    steps = FakeSteps()
    steps.add_parent("a", 1)
    steps.add_parent("b", status="dead", error="no disk")

    def run(year):
        ctx = FakeContext(steps=steps, now=datetime(year, 1, 1, tzinfo=UTC))
        return ctx.run(lambda _, ctx: handle(ctx.wait_for_jobs("both", ["a", "b"]), ctx), None)

    with suppress(Snooze):
        return run(2026)
    return run(2027)


def after_step_and_sleep(work):
    def handle(jobs, ctx):
        ctx.step("first", lambda: work(jobs))
        ctx.sleep("nap", "1h")
        return total(jobs)

    return handle


class FailedChildrenTest(unittest.TestCase):
    def test_the_unchecked_result_of_a_dead_job_is_fatal(self):
        for handle in (
            lambda jobs, _: total(jobs),
            lambda jobs, ctx: ctx.step(f"pay {total(jobs)}", self.fail),
            lambda jobs, ctx: ctx.step("add", lambda: total(jobs)),
            lambda jobs, _: str(jobs) and total(jobs),
            after_step_and_sleep(len),
        ):
            self.assertRaisesRegex(Fatal, "the result of job b, which is dead .* no disk", after_wait, handle)

    def test_a_handler_that_looks_at_the_status_or_the_error_goes_on(self):
        self.assertEqual(after_wait(lambda jobs, _: total(job for job in jobs if not job.error)), 1)
        self.assertEqual(after_wait(lambda jobs, _: [total(jobs), jobs])[0], 1)
        self.assertEqual(after_wait(after_step_and_sleep(lambda jobs: [job.status for job in jobs])), 1)

    def test_a_handler_that_has_seen_one_failure_of_a_wait_goes_on(self):
        steps = FakeSteps()
        for id in "ab":
            steps.add_parent(id, status="dead")

        def handle(_, ctx):
            jobs = ctx.wait_for_jobs("both", ["a", "b"])
            return [any(job.status == "dead" for job in jobs), total(jobs)]

        self.assertEqual(FakeContext(steps=steps).run(handle, None), [True, 0])

    def test_a_dead_job_is_still_plain_data(self):
        plain = FinishedJob("b", "dead", None, "no disk")
        self.assertTrue(after_wait(lambda jobs, _: copy.deepcopy(jobs[1]) == plain))
        self.assertEqual(after_wait(lambda jobs, _: dataclasses.asdict(jobs[1])), dataclasses.asdict(plain))


class EndTest(unittest.TestCase):
    def test_a_step_in_a_task_that_nothing_awaits_is_fatal(self):
        async def work():
            return 1

        async def handle(_, ctx):
            async def process():
                await ctx.step("a", work)

            self.task = asyncio.create_task(process())

        self.assertRaisesRegex(Fatal, "`a` hadn't begun", FakeContext().run, handle, None)

    def test_a_result_that_cannot_be_stored_is_withheld(self):
        ctx = FakeContext()
        with self.assertLogs("jobq") as logs:
            self.assertIsNone(ctx.run(lambda _, ctx: [ctx.enqueue("child"), b"bytes"], None))
        self.assertIn("the result is withheld", logs.output[0])
        self.assertEqual(len(ctx.follow_ups), 1)

    def test_a_result_that_stands_for_unfinished_work_is_fatal(self):
        self.assertRaisesRegex(Fatal, "its type is map", FakeContext().run, lambda _: map(print, [1]), None)

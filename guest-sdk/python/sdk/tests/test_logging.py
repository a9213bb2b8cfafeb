"""A worker copies what a handler logs to the log of its job."""

import asyncio
import gc
import logging
import threading
from typing import Any
from unittest import mock

from jobq import Context, Worker

from .daemon import WAIT_TIMEOUT, DaemonTest, wait_until

log = logging.getLogger(__name__)


class LoggingTest(DaemonTest):
    def setUp(self) -> None:
        # The worker would also print the lines, if the root logger had no handler.
        self.enterContext(mock.patch.object(logging.root, "handlers", [logging.NullHandler()]))

    def test_each_line_of_concurrent_jobs_reaches_its_own_job_once(self) -> None:
        def blocking(payload: Any, ctx: Context) -> None:
            log.info("%s: before", ctx.job_id)
            all_run.wait()
            ctx.step("step", lambda: log.info("%s: step", ctx.job_id))
            log.info("%s: after", ctx.job_id)

        async def asynchronous(payload: Any, ctx: Context) -> None:
            async def work() -> None:
                await asyncio.to_thread(log.info, "%s: step", ctx.job_id)

            log.info("%s: before", ctx.job_id)
            await asyncio.to_thread(all_run.wait)
            await asyncio.create_task(ctx.step("step", work))
            log.info("%s: after", ctx.job_id)

        all_run = threading.Barrier(5, timeout=WAIT_TIMEOUT)
        # A second worker in the process must not double the lines.
        self.start(blocking)
        other = Worker(self.client)
        other.job("other")(asynchronous)
        self.run_worker(other)
        ids = [self.client.enqueue(type, max_attempts=1).id for type in ("work", "other") * 2]
        wait_until("all jobs run", lambda: all_run.n_waiting == len(ids))
        log.info("outside the handlers")
        all_run.wait()
        for id in ids:
            self.result_of(id)
            self.assertEqual(self.logged(id), [("info", f"{id}: {text}") for text in ("before", "step", "after")])

    def test_the_lines_of_a_suspended_attempt_are_kept(self) -> None:
        def handler(payload: Any, ctx: Context) -> None:
            ctx.step("step", lambda: log.info("before"))
            ctx.wait_for_signal("go")
            log.info("after")

        self.start(handler)
        id = self.client.enqueue("work").id
        wait_until("the job is suspended", lambda: "snoozed" in self.outcomes(id))
        self.client.send_signal(id, "go")
        self.result_of(id)
        self.assertEqual(self.logged(id), [("info", "before"), ("info", "after")])

    def test_the_workers_own_records_are_not_copied(self) -> None:
        def handler(payload: Any, ctx: Context) -> None:
            ctx.step("parse", lambda: int("x"))

        self.addCleanup(logging.getLogger("jobq").setLevel, logging.CRITICAL)
        logging.getLogger("jobq").setLevel(logging.INFO)
        self.start(handler)
        job = self.ended(self.client.enqueue("work", max_attempts=1).id)
        [(level, message)] = self.logged(job.id)
        self.assertEqual(level, "warn")
        self.assertRegex(message, "^step `parse` failed: ValueError")

    def test_a_job_does_not_get_the_errors_of_the_garbage_that_it_collects(self) -> None:
        async def handler(payload: str) -> None:
            if payload == "leave":
                future = asyncio.get_running_loop().create_future()
                future.set_exception(ValueError("another customer's data"))
                garbage.append(future)
            else:
                garbage.clear()
                gc.collect()

        garbage: list[object] = []
        self.start(handler)
        self.result_of(self.client.enqueue("work", "leave").id)
        job = self.ended(self.client.enqueue("work", "collect").id)
        self.assertEqual((job.status, self.logged(job.id)), ("completed", []))

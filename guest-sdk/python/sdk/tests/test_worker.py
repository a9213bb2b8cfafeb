import contextvars
import logging
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest.mock import patch

from jobq import (
    BadRequest,
    Context,
    Fatal,
    Retry,
    RetryAfter,
    Snooze,
    StepFailed,
    Worker,
)

from .daemon import WAIT_TIMEOUT, DaemonTest, Program, wait_until

TRACE_ID = "0af7651916cd43dd8448eb211c80319c"
TRACE = f"00-{TRACE_ID}-b7ad6b7169203331-01"


class WorkerTest(DaemonTest):
    def test_a_handler_gets_its_job_and_returns_the_result(self) -> None:
        seen: list[Context] = []

        def handler(payload: Any, ctx: Context) -> Any:
            seen.append(ctx)
            return {"doubled": payload["n"] * 2}

        self.start(handler)
        added = self.client.enqueue("work", {"n": 21}, max_attempts=4, timeout="1h", traceparent=TRACE)
        self.assertEqual(self.ended(added.id).result, {"doubled": 42})
        [ctx] = seen
        self.assertEqual((ctx.job_id, ctx.job_type, ctx.attempt, ctx.max_attempts), (added.id, "work", 1, 4))
        self.assertEqual((ctx.enqueued_at, ctx.timeout), (self.client.get(added.id).created_at, 3600))
        self.assertIn(TRACE_ID, ctx.traceparent or "")

    def test_a_handler_decides_how_its_attempt_ends(self) -> None:
        def handler(payload: Any, ctx: Context) -> Any:
            if payload == "fatal":
                raise Fatal("no such customer")
            if payload == "not JSON":
                return object()
            if ctx.attempt == 1 and payload == "retry":
                raise RetryAfter("busy", seconds=0.02)
            if ctx.attempt == 1 and payload == "crash":
                raise RuntimeError("a bug \ud800")
            if payload == "snooze" and ctx.job_id not in snoozed:
                snoozed.add(ctx.job_id)
                raise Snooze(seconds=0.1)
            return ctx.attempt

        snoozed: set[str] = set()
        self.start(handler)
        ids = {name: self.client.enqueue("work", name).id for name in ("fatal", "not JSON", "retry", "crash", "snooze")}
        jobs = {name: self.ended(id) for name, id in ids.items()}
        self.assertEqual((jobs["fatal"].status, jobs["fatal"].error), ("dead", "no such customer"))
        self.assertEqual((jobs["not JSON"].status, jobs["not JSON"].attempts), ("completed", 1))
        self.assertIn("the result is withheld", jobs["not JSON"].error or "")
        self.assertEqual([jobs[name].result for name in ("retry", "crash", "snooze")], [2, 2, 1])
        self.assertEqual(
            [attempt["outcome"] for attempt in jobs["snooze"].raw["attempts_log"]], ["snoozed", "completed"]
        )
        self.assertEqual(jobs["retry"].raw["attempts_log"][0]["error"], "busy")
        error = jobs["crash"].raw["attempts_log"][0]["error"]
        self.assertTrue(error.startswith("RuntimeError: a bug ?\n"), error)
        self.assertIn("at handler", error)

    def test_a_step_runs_once_and_follow_ups_are_added_at_the_end(self) -> None:
        charged: list[int] = []

        def charge(payload: Any, ctx: Context) -> dict[str, int]:
            charged.append(ctx.attempt)
            return {"paid": payload["order"]}

        def handler(payload: Any, ctx: Context) -> Any:
            if "order" not in payload:
                return "sent"
            paid = ctx.step("charge", lambda: charge(payload, ctx))
            ctx.enqueue("work", {}, tags={"of": ctx.job_id})
            if ctx.attempt == 1:
                raise Retry("the mail server is busy")
            return ctx.step("mail", lambda: [paid, ctx.interrupted])

        self.start(handler)
        id = self.client.enqueue("work", {"order": 7}).id
        self.assertEqual(self.ended(id).result, [{"paid": 7}, 0])
        self.assertEqual(charged, [1])
        added = self.client.request("GET", "/v1/jobs", params={"tag": f"of={id}"})["jobs"]
        self.assertEqual(len(added), 1)
        self.assertEqual(self.ended(added[0]["id"]).result, "sent")

    def test_a_step_that_is_given_a_value_is_not_retried(self) -> None:
        self.start(lambda _, ctx: ctx.step("charge", {"paid": 1}))
        job = self.ended(self.client.enqueue("work").id)
        self.assertEqual((job.status, job.attempts), ("dead", 1))
        self.assertIn("pass a function", job.error or "")

    def test_only_a_finished_step_adds_its_jobs_and_its_name_cannot_be_used_again(self) -> None:
        def handler(payload: Any, ctx: Context) -> Any:
            def add(name: str) -> None:
                ctx.enqueue("work", {}, in_="1h", tags={"of": ctx.job_id, "name": name})

            def in_a_thread() -> None:
                thread = threading.Thread(target=add, args=["thread"])
                thread.start()
                thread.join()

            def fail() -> None:
                add("failed")
                raise ValueError

            ctx.step("done", lambda: add("done"))
            ctx.step("thread", in_a_thread)
            with self.assertRaises(StepFailed):
                ctx.step("failed", fail)
            add("outside")
            if ctx.attempt == 1:
                raise Retry("once more")
            ctx.step("done", lambda: None)

        self.start(handler)
        id = self.client.enqueue("work", {}).id
        self.assertIn("`done` was refused: this attempt has already used that name", self.ended(id).error or "")
        added = self.client.request("GET", "/v1/jobs", params={"tag": f"of={id}"})["jobs"]
        self.assertEqual(sorted(job["tags"]["name"] for job in added), ["done", "thread"])

    def test_a_follow_up_has_the_payload_that_it_was_enqueued_with(self) -> None:
        def handler(payload: Any, ctx: Context) -> None:
            shared = {}
            for n in range(2):
                shared["n"] = n
                ctx.enqueue("work", shared, in_="1h", tags={"of": ctx.job_id})

        self.start(handler)
        id = self.ended(self.client.enqueue("work", {}).id).id
        added = self.client.request("GET", "/v1/jobs", params={"tag": f"of={id}"})["jobs"]
        self.assertEqual(sorted(self.client.get(job["id"]).payload["n"] for job in added), [0, 1])

    def test_a_job_whose_step_is_unclear_or_over_is_refused(self) -> None:
        def handler(payload: Any, ctx: Context) -> list[str]:
            def add() -> None:
                ctx.enqueue("work", {}, in_="1h")

            contexts: list[contextvars.Context] = []
            ctx.step("over", lambda: contexts.append(contextvars.copy_context()))
            with ThreadPoolExecutor(1) as pool:
                late = pool.submit(contexts[0].run, add).exception()
                unclear = ctx.step("outer", lambda: ctx.step("inner", lambda: str(pool.submit(add).exception())))
            return [str(late), unclear]

        self.start(handler)
        late, unclear = self.ended(self.client.enqueue("work", {}).id).result
        self.assertIn("after it had ended", late)
        self.assertIn("several steps", unclear)

    def test_log_and_progress_are_recorded(self) -> None:
        # The worker would also print the lines, if the root logger had no handler.
        self.enterContext(patch.object(logging.root, "handlers", [logging.NullHandler()]))
        logger = logging.getLogger(__name__)
        shown = threading.Event()

        def handler(payload: Any, ctx: Context) -> None:
            logger.debug("by the job")
            logging.getLogger("library").warning("by %s", "a library")
            ctx.progress(40, "4 of 10")
            shown.wait(WAIT_TIMEOUT)
            for _ in range(4):
                logger.info("x" * 50_000)

        self.start(handler)
        id = self.client.enqueue("work").id
        wait_until("the progress is shown", lambda: self.client.get(id).progress is not None)
        progress = self.client.get(id).progress
        self.assertEqual(progress and (progress.percent, progress.message), (40, "4 of 10"))
        shown.set()
        self.ended(id)
        self.assertEqual(
            self.logged(id),
            [("debug", "by the job"), ("warn", "by a library"), *[("info", "x" * 50_000)] * 4],
        )

    def test_a_handler_is_told_to_stop(self) -> None:
        begun = threading.Semaphore(0)
        told: set[str] = set()

        def handler(payload: Any, ctx: Context) -> None:
            begun.release()
            wait_until("the handler is told to stop", ctx.is_cancelled)
            told.add(ctx.job_id)

        worker = self.start(handler)
        late = self.client.enqueue("work", timeout="100ms", max_attempts=1).id
        cancelled = self.client.enqueue("work").id
        begun.acquire()
        begun.acquire()
        self.client.cancel(cancelled)
        self.assertEqual([self.ended(late).status, self.ended(cancelled).status], ["dead", "cancelled"])
        wait_until("both were told", lambda: told == {late, cancelled})
        requeued = self.client.enqueue("work").id
        begun.acquire()
        self.assertNotIn(requeued, told)
        worker.stop()
        wait_until("the third was told", lambda: requeued in told)
        self.client.cancel(requeued)

    def test_a_long_job_keeps_its_lease(self) -> None:
        begun, finish = threading.Event(), threading.Event()
        attempts = []

        def handler(payload: Any, ctx: Context) -> None:
            attempts.append(ctx.attempt)
            begun.set()
            finish.wait(WAIT_TIMEOUT)

        self.start(handler)
        id = self.client.enqueue("work").id
        begun.wait(WAIT_TIMEOUT)
        lease = self.client.get(id).raw["lease_until"]
        # The last of these renewals is later than the end of the first lease.
        for _ in range(4):
            wait_until("the lease is renewed", lambda: self.client.get(id).raw["lease_until"] > lease)
            lease = self.client.get(id).raw["lease_until"]
        finish.set()
        self.assertEqual((self.ended(id).status, attempts), ("completed", [1]))

    def test_a_signal_lets_running_jobs_finish(self) -> None:
        program = Program(self.daemon, grace="1d")
        self.addCleanup(program.close)
        running, waiting = (self.client.enqueue("work").id for _ in range(2))
        program.wait_for_line(f"begun {running}")
        program.process.terminate()
        program.wait_for_line("is stopping")
        program.go_on()
        self.assertEqual(program.process.wait(WAIT_TIMEOUT), 0)
        self.assertEqual(self.client.get(running).result, "finished")
        self.assertEqual(self.client.get(waiting).status, "pending")
        self.client.cancel(waiting)

    def test_a_signal_that_another_thread_receives_stops_the_worker(self) -> None:
        program = Program(self.daemon, grace="0s")
        self.addCleanup(program.close)
        id = self.client.enqueue("work", "signal this thread", timeout="1h").id
        self.addCleanup(self.client.cancel, id)
        self.assertEqual(program.process.wait(WAIT_TIMEOUT), 0)

    def test_jobs_that_outlast_the_grace_are_requeued(self) -> None:
        program = Program(self.daemon, grace="0s")
        self.addCleanup(program.close)
        id = self.client.enqueue("work").id
        program.wait_for_line(f"begun {id}")
        program.process.terminate()
        self.assertEqual(program.process.wait(WAIT_TIMEOUT), 0)
        self.assertEqual((self.client.get(id).status, self.client.get(id).attempts), ("pending", 0))
        self.start(lambda _, ctx: ctx.attempt)
        self.assertEqual(self.ended(id).result, 1)

    def test_an_idle_worker_stops_at_once_and_takes_no_job_with_it(self) -> None:
        idle = Worker(self.client, grace="1d")
        idle.job("work")(lambda _: "idle")
        thread = threading.Thread(target=idle.run)
        thread.start()
        self.assertEqual(self.ended(self.client.enqueue("work").id).result, "idle")
        idle.stop()
        thread.join()
        id = self.client.enqueue("work").id
        self.start(lambda _, ctx: ctx.attempt)
        self.assertEqual(self.ended(id).result, 1)

    def test_a_worker_that_can_serve_no_type_ends(self) -> None:
        worker = Worker(self.client)
        worker.job("no_such_type")(lambda _: None)
        with self.assertRaisesRegex(BadRequest, "no_such_type"):
            worker.run()
        with self.assertRaisesRegex(ValueError, "no handlers"):
            Worker(self.client).run()

    def test_a_refused_type_is_served_once_the_daemon_accepts_it(self) -> None:
        self.enterContext(patch("jobq.worker.claimer.REFUSED_TYPE_DELAY", 0.05))
        worker = Worker(self.client)
        worker.job("work")(lambda _: "served")
        worker.job("later")(lambda _: "served later")
        with self.assertLogs("jobq", "ERROR") as logs:
            self.run_worker(worker)
            self.assertEqual(self.ended(self.client.enqueue("work").id).result, "served")
            with open(self.daemon.directory / "jobq.toml", "a") as settings:
                settings.write('[jobs.later]\nhandler = "external"\n')
            self.daemon.reload()
            self.assertEqual(self.ended(self.client.enqueue("later", force=True).id).result, "served later")
        self.assertEqual(["later" in line for line in logs.output], [True])

    def test_a_handler_that_leaves_its_work_undone_does_not_complete(self) -> None:
        async def send() -> None: ...

        def handler(payload: Any, ctx: Context) -> object:
            if payload == "lambda":
                return ctx.step("send", lambda: send())
            if payload == "step":
                ctx.step("send", send)  # type: ignore[unused-coroutine]
                return None
            return (line for line in "text")

        self.start(handler)
        for payload, problem in [
            ("lambda", "step `send` returned something that must be awaited"),
            ("step", "step `send` didn't run"),
            ("generator", "it is a generator, whose code hasn't run"),
        ]:
            job = self.ended(self.client.enqueue("work", payload).id)
            self.assertEqual((job.status, job.attempts), ("dead", 1))
            self.assertIn(problem, job.error or "")

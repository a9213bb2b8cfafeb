import contextvars
import logging
import signal
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest.mock import patch

from jobq_client import (
    BadRequest,
    Fatal,
    JobLogHandler,
    Retry,
    RunningJob,
    Snooze,
    StepFailed,
    Worker,
)

from .daemon import WAIT_TIMEOUT, DaemonTest, Program, wait_until


class WorkerTest(DaemonTest):
    def test_a_handler_gets_its_job_and_returns_the_result(self) -> None:
        seen: list[RunningJob] = []

        def handler(job: RunningJob) -> Any:
            seen.append(job)
            return {"doubled": job.payload["n"] * 2}

        self.start(handler)
        added = self.client.enqueue("work", {"n": 21}, group="g", tags={"customer": "42"}, max_attempts=4)
        self.assertEqual(self.ended(added.id).result, {"doubled": 42})
        job = seen[0]
        self.assertEqual((job.id, job.type, job.attempt, job.max_attempts), (added.id, "work", 1, 4))
        self.assertEqual((job.group, job.tags), ("g", {"customer": "42"}))

    def test_a_handler_decides_how_its_attempt_ends(self) -> None:
        def handler(job: RunningJob) -> Any:
            if job.payload == "fatal":
                raise Fatal("no such customer")
            if job.payload == "not JSON":
                return object()
            if job.attempt == 1 and job.payload == "retry":
                raise Retry("busy", after="20ms")
            if job.attempt == 1 and job.payload == "crash":
                raise RuntimeError("a bug \ud800")
            if job.payload == "snooze" and job.id not in snoozed:
                snoozed.add(job.id)
                raise Snooze("100ms")
            return job.attempt

        snoozed: set[str] = set()
        self.start(handler)
        ids = {name: self.client.enqueue("work", name).id for name in ("fatal", "not JSON", "retry", "crash", "snooze")}
        jobs = {name: self.ended(id) for name, id in ids.items()}
        self.assertEqual((jobs["fatal"].status, jobs["fatal"].error), ("dead", "no such customer"))
        self.assertEqual((jobs["not JSON"].status, jobs["not JSON"].attempts), ("dead", 1))
        self.assertEqual([jobs[name].result for name in ("retry", "crash", "snooze")], [2, 2, 1])
        self.assertEqual(
            [attempt["outcome"] for attempt in jobs["snooze"].raw["attempts_log"]], ["snoozed", "completed"]
        )
        self.assertEqual(jobs["retry"].raw["attempts_log"][0]["error"], "busy")
        error = jobs["crash"].raw["attempts_log"][0]["error"]
        self.assertTrue(error.startswith("RuntimeError: a bug ?\n"), error)
        self.assertIn("in handler", error)

    def test_a_step_runs_once_and_follow_ups_are_added_at_the_end(self) -> None:
        charged: list[int] = []

        def charge(job: RunningJob) -> dict[str, int]:
            charged.append(job.attempt)
            return {"paid": job.payload["order"]}

        def handler(job: RunningJob) -> Any:
            if "order" not in job.payload:
                return "sent"
            paid = job.step("charge", lambda: charge(job))
            job.enqueue("work", {}, tags={"of": job.id})
            if job.attempt == 1:
                raise Retry("the mail server is busy", after="20ms")
            return job.step("mail", lambda: [paid, job.interrupted])

        self.start(handler)
        id = self.client.enqueue("work", {"order": 7}).id
        self.assertEqual(self.ended(id).result, [{"paid": 7}, 0])
        self.assertEqual(charged, [1])
        added = self.client.request("GET", "/v1/jobs", params={"tag": f"of={id}"})["jobs"]
        self.assertEqual(len(added), 1)
        self.assertEqual(self.ended(added[0]["id"]).result, "sent")

    def test_a_step_that_is_given_a_value_is_not_retried(self) -> None:
        self.start(lambda job: job.step("charge", {"paid": 1}))
        job = self.ended(self.client.enqueue("work").id)
        self.assertEqual((job.status, job.attempts), ("dead", 1))
        self.assertIn("pass a function", job.error or "")

    def test_only_a_finished_step_adds_its_jobs_and_its_name_cannot_be_used_again(self) -> None:
        def handler(job: RunningJob) -> Any:
            def add(name: str) -> None:
                job.enqueue("work", {}, in_="1h", tags={"of": job.id, "name": name})

            def in_a_thread() -> None:
                thread = threading.Thread(target=add, args=["thread"])
                thread.start()
                thread.join()

            def fail() -> None:
                add("failed")
                raise ValueError

            job.step("done", lambda: add("done"))
            job.step("thread", in_a_thread)
            with self.assertRaises(StepFailed):
                job.step("failed", fail)
            add("outside")
            if job.attempt == 1:
                raise Retry(after="20ms")
            job.step("done", lambda: None)

        self.start(handler)
        id = self.client.enqueue("work", {}).id
        self.assertIn("`done` was refused: this attempt has already used that name", self.ended(id).error or "")
        added = self.client.request("GET", "/v1/jobs", params={"tag": f"of={id}"})["jobs"]
        self.assertEqual(sorted(job["tags"]["name"] for job in added), ["done", "thread"])

    def test_a_follow_up_has_the_payload_that_it_was_enqueued_with(self) -> None:
        def handler(job: RunningJob) -> None:
            payload = {}
            for n in range(2):
                payload["n"] = n
                job.enqueue("work", payload, in_="1h", tags={"of": job.id})

        self.start(handler)
        id = self.ended(self.client.enqueue("work", {}).id).id
        added = self.client.request("GET", "/v1/jobs", params={"tag": f"of={id}"})["jobs"]
        self.assertEqual(sorted(self.client.get(job["id"]).payload["n"] for job in added), [0, 1])

    def test_a_job_whose_step_is_unclear_or_over_is_refused(self) -> None:
        def handler(job: RunningJob) -> list[str]:
            def add() -> None:
                job.enqueue("work", {}, in_="1h")

            contexts: list[contextvars.Context] = []
            job.step("over", lambda: contexts.append(contextvars.copy_context()))
            with ThreadPoolExecutor(1) as pool:
                late = pool.submit(contexts[0].run, add).exception()
                unclear = job.step("outer", lambda: job.step("inner", lambda: str(pool.submit(add).exception())))
            return [str(late), unclear]

        self.start(handler)
        late, unclear = self.ended(self.client.enqueue("work", {}).id).result
        self.assertIn("after it had ended", late)
        self.assertIn("several steps", unclear)

    def test_log_and_progress_are_recorded(self) -> None:
        logger = logging.getLogger("application")
        logger.addHandler(JobLogHandler())
        shown = threading.Event()

        def handler(job: RunningJob) -> None:
            job.log("by the job", "debug")
            logger.warning("by %s", "logging")
            job.progress(40, "4 of 10")
            shown.wait(WAIT_TIMEOUT)
            for _ in range(4):
                job.log("x" * 50_000)

        self.start(handler)
        id = self.client.enqueue("work").id
        wait_until("the progress is shown", lambda: self.client.get(id).progress is not None)
        progress = self.client.get(id).progress
        self.assertEqual(progress and (progress.percent, progress.message), (40, "4 of 10"))
        shown.set()
        self.ended(id)
        lines = self.client.request("GET", f"/v1/jobs/{id}/logs")["lines"]
        self.assertEqual(
            [(line["level"], line["message"]) for line in lines],
            [("debug", "by the job"), ("warn", "by logging"), *[("info", "x" * 50_000)] * 4],
        )

    def test_a_handler_is_told_to_stop(self) -> None:
        begun = threading.Semaphore(0)
        reasons = {}

        def handler(job: RunningJob) -> None:
            begun.release()
            job.cancelled.wait(WAIT_TIMEOUT)
            reasons[job.id] = job.cancel_reason

        worker = self.start(handler)
        late = self.client.enqueue("work", timeout="100ms", max_attempts=1).id
        cancelled = self.client.enqueue("work").id
        begun.acquire()
        begun.acquire()
        self.client.cancel(cancelled)
        self.assertEqual([self.ended(late).status, self.ended(cancelled).status], ["dead", "cancelled"])
        wait_until("both were told", lambda: len(reasons) == 2)
        requeued = self.client.enqueue("work").id
        begun.acquire()
        worker.stop()
        wait_until("the third was told", lambda: len(reasons) == 3)
        self.assertEqual(reasons, {late: "timed_out", cancelled: "cancelled", requeued: "stopping"})
        self.client.cancel(requeued)

    def test_a_long_job_keeps_its_lease(self) -> None:
        begun, finish = threading.Event(), threading.Event()
        attempts = []

        def handler(job: RunningJob) -> None:
            attempts.append(job.attempt)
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
        self.start(lambda job: job.attempt)
        self.assertEqual(self.ended(id).result, 1)

    def test_an_idle_worker_stops_at_once_and_takes_no_job_with_it(self) -> None:
        idle = Worker(self.client, grace="1d")
        idle.job("work")(lambda job: "idle")
        thread = threading.Thread(target=idle.run)
        thread.start()
        self.assertEqual(self.ended(self.client.enqueue("work").id).result, "idle")
        idle.stop()
        thread.join()
        id = self.client.enqueue("work").id
        self.start(lambda job: job.attempt)
        self.assertEqual(self.ended(id).result, 1)

    def test_a_worker_that_can_serve_no_type_ends(self) -> None:
        worker = Worker(self.client)
        worker.job("no_such_type")(lambda job: None)
        with self.assertRaisesRegex(BadRequest, "no_such_type"):
            worker.run()
        with self.assertRaisesRegex(ValueError, "no handlers"):
            Worker(self.client).run()

    def test_a_refused_type_is_served_once_the_daemon_accepts_it(self) -> None:
        self.enterContext(patch("jobq_client.worker.claimer.REFUSED_TYPE_DELAY", 0.05))
        worker = Worker(self.client)
        worker.job("work")(lambda job: "served")
        worker.job("later")(lambda job: "served later")
        with self.assertLogs("jobq", "ERROR") as logs:
            self.run_worker(worker)
            self.assertEqual(self.ended(self.client.enqueue("work").id).result, "served")
            with open(self.daemon.path / "jobq.toml", "a") as settings:
                settings.write('[jobs.later]\nhandler = "external"\n')
            self.daemon.process.send_signal(signal.SIGHUP)
            self.assertEqual(self.ended(self.client.enqueue("later", force=True).id).result, "served later")
        self.assertEqual(["later" in line for line in logs.output], [True])

    def test_a_handler_that_leaves_its_work_undone_does_not_complete(self) -> None:
        async def send() -> None: ...

        def handler(job: RunningJob) -> object:
            if job.payload == "step":
                return job.step("send", send)
            return send() if job.payload == "coroutine" else (line for line in "text")

        self.start(handler)
        for payload in ("step", "coroutine", "generator"):
            job = self.ended(self.client.enqueue("work", payload).id)
            self.assertEqual((job.status, job.attempts), ("dead", 1))
            self.assertIn("instead of doing its work", job.error or "")

import contextvars
import logging
import signal
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timezone
from decimal import Decimal
from typing import Any
from unittest.mock import patch

from jobq_client import (
    BadRequest,
    Client,
    Fatal,
    JobLogHandler,
    NewJob,
    Retry,
    RunningJob,
    Snooze,
    Worker,
)

from .daemon import WAIT_TIMEOUT, DaemonTest, Program, wait_until
from .proxy import Proxy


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
            with self.assertRaises(ValueError):
                job.step("failed", fail)
            add("outside")
            if job.attempt == 1:
                raise Retry(after="20ms")
            job.step("done", lambda: None)

        self.start(handler)
        id = self.client.enqueue("work", {}).id
        self.assertIn("duplicate step: `done`", self.ended(id).error or "")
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

        proxy = Proxy(self.daemon.port)
        self.addCleanup(proxy.close)
        proxy.lose("/v1/work/log", "request")
        client = Client(proxy.url)
        self.start(handler, client)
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

    def test_each_of_many_jobs_is_done_once_although_the_daemon_is_killed(self) -> None:
        done: Counter[str] = Counter()
        lock = threading.Lock()

        def handler(job: RunningJob) -> int:
            with lock:
                done[job.id] += 1
            return int(job.payload)

        ids = [job.id for job in self.client.enqueue_many(NewJob("work", n) for n in range(500))]
        self.start(handler, concurrency=8)
        for part in (100, 300):
            wait_until(f"{part} jobs are done", lambda: len(done) >= part)
            self.daemon.kill()
            self.daemon.start()
        self.assertEqual([self.ended(id).result for id in ids], list(range(500)))
        self.assertEqual(done, Counter(ids))

    def test_a_result_survives_lost_reports_and_responses(self) -> None:
        proxy = Proxy(self.daemon.port)
        self.addCleanup(proxy.close)
        attempts = []
        client = Client(proxy.url)
        self.start(lambda job: attempts.append(job.attempt), client)
        proxy.lose("/v1/work/complete", "request", "response")
        id = self.client.enqueue("work").id
        self.assertEqual(self.ended(id).status, "completed")
        self.assertTrue(proxy.has_lost_all())
        self.assertEqual(self.ended(self.client.enqueue("work").id).status, "completed")
        self.assertEqual(attempts, [1, 1])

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

    def test_a_step_returns_the_same_value_in_every_attempt(self) -> None:
        values = []

        def handler(job: RunningJob) -> None:
            values.append(job.step("charge", lambda: (Decimal("1.10"), datetime(2030, 1, 2, tzinfo=timezone.utc))))
            if job.attempt == 1:
                raise Retry(after=0)

        self.start(handler)
        self.ended(self.client.enqueue("work").id)
        self.assertEqual(values, [["1.10", "2030-01-02T00:00:00.000Z"]] * 2)

    def test_a_step_that_cannot_be_stored_ends_the_job_even_if_its_error_is_caught(self) -> None:
        def handler(job: RunningJob) -> None:
            try:
                job.step("charge", lambda: {1} if job.payload == "set" else "x" * 300_000)
            except Exception as error:
                raise Retry from error

        self.start(handler)
        for payload in ("set", "large"):
            job = self.ended(self.client.enqueue("work", payload).id)
            self.assertEqual((job.status, job.attempts), ("dead", 1))
            self.assertIn("step `charge` can't be stored", job.error or "")

    def test_a_result_that_is_too_large_fails_its_job_and_frees_the_slot(self) -> None:
        self.start(lambda job: "x" * job.payload, concurrency=1)
        jobs = [self.ended(self.client.enqueue("work", size).id) for size in (30_000_000, 2_000_000, 1)]
        self.assertEqual([(job.status, job.attempts) for job in jobs], [("dead", 1), ("dead", 1), ("completed", 1)])
        self.assertIn("the result was refused", jobs[0].error or "")

    def test_a_large_result_that_a_proxy_keeps_cutting_off_fails_its_job(self) -> None:
        proxy = Proxy(self.daemon.port)
        self.addCleanup(proxy.close)
        proxy.lose("/v1/work/complete", "request", "request", "request", "request", "request")
        self.start(lambda job: "x" * 2_000_000, Client(proxy.url, timeout=WAIT_TIMEOUT))
        self.assertIn("the connection broke 5 times", self.ended(self.client.enqueue("work").id).error or "")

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

    def test_a_lost_lease_affects_no_other_completion_of_its_batch(self) -> None:
        together = threading.Barrier(9)

        def handler(job: RunningJob) -> None:
            together.wait(WAIT_TIMEOUT)
            together.wait(WAIT_TIMEOUT)

        self.start(handler)
        ids = [job.id for job in self.client.enqueue_many(NewJob("work") for _ in range(8))]
        together.wait(WAIT_TIMEOUT)
        self.client.cancel(ids[3])
        together.wait(WAIT_TIMEOUT)
        self.assertEqual([self.ended(id).status == "completed" for id in ids], [id != ids[3] for id in ids])

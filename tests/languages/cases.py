"""What every language has to do through a running daemon. A case raises `AssertionError` with what it saw instead."""

import datetime
import json
import re


class Cases:
    def __init__(self, daemon, good: str, hostile: str, language, origin: str):
        self.daemon = daemon
        self.good = good
        self.hostile = hostile
        self.program = language.program
        self.exceptions = language.exceptions
        self.deeds = language.deeds
        # Of a server that returns what it was sent.
        self.origin = origin

    def names(self) -> list:
        handler = ["retry_after", "bad_payload", "fatal", "snooze", "follow_up"]
        both = ["ok", "log", "retry", "panic", "endless_loop", "memory_hog", "still_serves"]
        thrown = ["refused_follow_up", "thrown_text"] if self.exceptions else []
        waits = ["signal", "signal_timeout", "uncaught_timeout", "children", "foreign_job"]
        deeds = {
            "print": ["last_line_without_newline"],
            "random": ["random_differs"],
            "fetch": ["http_response", "http_retry_after", "http_fatal", "http_denied"],
            "steps": ["steps_outlive_attempts", "sleep_cannot_be_swallowed", "failed_step_enqueues_nothing", *waits],
            "promises": ["overlapping_waits", "unawaited_wait", "wait_in_race"],
        }
        able = [name for deed in self.deeds for name in deeds[deed]]
        return both if self.program else both[:3] + handler + thrown + able + both[3:]

    def run(self, name: str) -> None:
        getattr(self, name)()

    def attempt(self, payload: dict, *flags: str) -> tuple:
        return self.daemon.first_attempt(self.daemon.enqueue(self.good, payload, *flags))

    def misbehave(self, deed: str, *flags: str, **more) -> tuple:
        """One attempt of the hostile handler: the job, and all that was output."""
        id = self.daemon.enqueue(self.hostile, {"do": deed} | more, "--max-attempts", "1", *flags)
        job = self.daemon.ended(id)
        output = " ".join([job["error"] or "", *(line["message"] for line in self.daemon.logs(id))])
        return job, job["attempts_log"][0]["outcome"], output

    def ok(self):
        job, attempt = self.attempt({"n": 2})
        expect(attempt["outcome"] == "completed", job)
        expect(json.loads(job["result"]) == {"doubled": 4}, job)

    def log(self):
        job, _ = self.attempt({"n": 3})
        logs = self.daemon.logs(job["id"])
        wanted = {"source": "stderr"} if self.program else {"source": "log", "level": "info"}
        # Some languages log `doubling 3, attempt 1 of 3`, others `doubling n=3 attempt=1`.
        expect(any(wanted.items() <= line.items() and re.match(r"doubling (n=)?3\b", line["message"]) for line in logs), logs)

    def retry(self):
        job, attempt = self.attempt({"n": 2, "service": "down"})
        expect(job["status"] == "failed" and attempt["outcome"] == "failed", job)
        expect("the service is down" in job["error"], job)
        expect(4 < delay(job) < 15, job)

    def retry_after(self):
        job, attempt = self.attempt({"n": 2, "service": "busy"})
        expect(job["status"] == "failed" and attempt["outcome"] == "failed", job)
        expect(job["error"] == "the service is busy", job)
        expect(29 < delay(job) < 45, job)

    def bad_payload(self):
        job, _ = self.attempt({"m": 2})
        expect(job["status"] == "dead" and job["error"].startswith("bad payload"), job)

    def fatal(self):
        job, attempt = self.attempt({"n": -1})
        expect(job["status"] == "dead" and job["attempts"] == 1 and attempt["outcome"] == "failed", job)
        expect(job["error"] == "`n` is -1, which is not in 0 to 1000000", job)

    def snooze(self):
        job, attempt = self.attempt({"n": 2, "service": "closed"})
        expect(job["status"] == "pending" and job["attempts"] == 0 and attempt["outcome"] == "snoozed", job)
        expect(59 < delay(job) < 75, job)

    def follow_up(self):
        id = self.daemon.enqueue(self.hostile, {"do": "follow", "type": self.good})
        job = self.daemon.ended(id)
        expect(job["status"] == "completed", job)
        follow_up = self.daemon.ended(json.loads(job["result"])["id"])
        expect(follow_up["type"] == self.good and follow_up["status"] == "completed", follow_up)
        expect(json.loads(follow_up["result"]) == {"doubled": 42}, follow_up)

    def refused_follow_up(self):
        job, outcome, _ = self.misbehave("follow", type="not-granted")
        expect(outcome == "failed", job)
        expect(re.match(r"Refused: .*`not-granted`", job["error"]), job)

    def thrown_text(self):
        job, outcome, _ = self.misbehave("throw")
        expect(outcome == "failed" and "a mere text" in job["error"].splitlines()[0], job)

    def last_line_without_newline(self):
        job = self.daemon.ended(self.daemon.enqueue(self.hostile, {"do": "print"}))
        logs = self.daemon.logs(job["id"])
        expect(any(line["source"] == "stdout" and line["message"] == "no newline" for line in logs), logs)

    def random_differs(self):
        def drawn():
            job = self.daemon.ended(self.daemon.enqueue(self.hostile, {"do": "random"}))
            return json.loads(job["result"])["random"]

        first, second = drawn(), drawn()
        expect(len(first) == len(second) and all(a != b for a, b in zip(first, second)), [first, second])

    def http_response(self):
        job = self.daemon.ended(self.daemon.enqueue(self.hostile, {"do": "fetch", "url": f"{self.origin}/201"}))
        expect(job["status"] == "completed", job)
        expect(json.loads(job["result"]) == {"status": 201, "body": {"from": self.hostile}, "type": "application/json"}, job)

    def http_retry_after(self):
        job, _ = self.daemon.first_attempt(self.daemon.enqueue(self.hostile, {"do": "fetch", "url": f"{self.origin}/503"}))
        expect(job["status"] == "failed" and f"POST {self.origin} answered 503" in job["error"], job)
        expect(119 < delay(job) < 135, job)

    def http_fatal(self):
        job, _ = self.daemon.first_attempt(self.daemon.enqueue(self.hostile, {"do": "fetch", "url": f"{self.origin}/404?secret"}))
        expect(job["status"] == "dead" and job["attempts"] == 1, job)
        expect(f"POST {self.origin} answered 404" in job["error"] and "secret" not in job["error"], job)

    def http_denied(self):
        job, _ = self.daemon.first_attempt(self.daemon.enqueue(self.hostile, {"do": "fetch", "url": "http://127.0.0.1:9/"}))
        expect(job["status"] == "dead" and "POST http://127.0.0.1:9: " in job["error"], job)

    def steps_outlive_attempts(self):
        """A step, a sleep, and a failure in the first attempt: the last one gets the value that the first has stored."""
        job = self.daemon.ended(self.daemon.enqueue(self.hostile, {"do": "steps", "type": self.good}))
        outcomes = [attempt["outcome"] for attempt in job["attempts_log"]]
        expect(outcomes == ["snoozed", "failed", "completed"], job)
        expect(json.loads(job["result"]) == {"at": 1, "key": f"{job['id']}:at"}, job)
        payloads = self.payloads()
        expect(payloads.count({"n": 1234}) == 1, f"the job that a step enqueued must exist once: {payloads}")

    def sleep_cannot_be_swallowed(self):
        job, attempt = self.daemon.first_attempt(self.daemon.enqueue(self.hostile, {"do": "swallow_sleep"}))
        expect(job["status"] == "pending" and attempt["outcome"] == "snoozed", job)
        expect(29 < delay(job) / 86_400 < 31, job)

    def failed_step_enqueues_nothing(self):
        before = self.payloads()
        job = self.daemon.ended(self.daemon.enqueue(self.hostile, {"do": "failed_step", "type": self.good}))
        expect(job["status"] == "completed" and json.loads(job["result"]) == {"ignored": True}, job)
        expect(self.payloads() == before, self.payloads())
        logs = self.daemon.logs(job["id"])
        expect(any("because their step didn't finish: 1" in line["message"] for line in logs), logs)

    def signal(self):
        job, attempt = self.daemon.first_attempt(self.daemon.enqueue(self.hostile, {"do": "signal"}))
        expect(job["status"] == "pending" and job["attempts"] == 0 and attempt["outcome"] == "snoozed", job)
        value = {"by": "Zoë", "n": [1, 2]}
        self.daemon.command("signal", job["id"], "go", json.dumps(value, ensure_ascii=False))
        job = self.daemon.ended(job["id"])
        expect(job["status"] == "completed" and json.loads(job["result"]) == {"signal": value}, job)

    def signal_timeout(self):
        job, _, _ = self.misbehave("signal_timeout")
        expect(job["status"] == "completed" and json.loads(job["result"]) == {"timed_out": True}, job)

    def uncaught_timeout(self):
        self.expect_fatal({"do": "uncaught_timeout"}, "`go`")

    def children(self):
        job, _, _ = self.misbehave("children", type=self.good)
        expect(job["status"] == "completed", job)
        jobs = json.loads(job["result"])["jobs"]
        children = [self.daemon.show(each.pop("id")) for each in jobs]
        expect([json.loads(child["payload"]) for child in children] == [{"n": 21}, {"n": -1}], children)
        completed = {"status": "completed", "result": {"doubled": 42}, "error": None}
        dead = {"status": "dead", "result": None, "error": "`n` is -1, which is not in 0 to 1000000"}
        expect(jobs == [completed, dead], jobs)

    def foreign_job(self):
        foreign, _ = self.attempt({"n": 2})
        self.expect_fatal({"do": "foreign", "id": foreign["id"]}, foreign["id"])

    def overlapping_waits(self):
        """A running step finishes before the attempt ends, and one wait's timeout doesn't fail the next."""
        job, _, _ = self.misbehave("overlapping_waits")
        expect(job["status"] == "completed" and json.loads(job["result"]) == ["done", "a", "b", "c"], job)

    def unawaited_wait(self):
        self.expect_fatal({"do": "unawaited_wait"}, "`go`")

    def wait_in_race(self):
        self.expect_fatal({"do": "wait_in_race"}, "can't be used in Promise.race")

    def expect_fatal(self, payload: dict, text: str) -> None:
        """The hostile handler's job is dead after one counted attempt, with this text in its error."""
        job = self.daemon.ended(self.daemon.enqueue(self.hostile, payload, "--max-attempts", "2"))
        expect(job["status"] == "dead" and job["attempts"] == 1 and text in job["error"], job)

    def payloads(self) -> list:
        """The payloads of all jobs of the template's type."""
        listed = self.daemon.command("list", "--type", self.good, "-o", "ndjson").splitlines()
        return [json.loads(self.daemon.show(json.loads(line)["id"])["payload"]) for line in listed]

    def panic(self):
        job, outcome, output = self.misbehave("panic")
        if self.exceptions:
            expect(outcome == "failed", job)
            # First what it was, then where.
            expect(re.match(r"\w*Error: hostile to the end\n +at handle \(\S*handler\.\w+:\d+\)", job["error"]), job)
            return
        # A program may end a panic with an exit status, as those of Go do.
        expect(outcome in (["trapped", "failed"] if self.program else ["trapped"]), job)
        expect("hostile to the end" in output, output)

    def endless_loop(self):
        job, outcome, _ = self.misbehave("loop", "--timeout", "1s")
        expect(outcome == "timed_out", job)

    def memory_hog(self):
        job, outcome, output = self.misbehave("hog")
        expect(job["status"] == "dead", job)
        expect(outcome == "out_of_memory" or "memory" in output.lower(), (outcome, output))

    def still_serves(self):
        expect(self.daemon.is_alive(), "the daemon has ended")
        self.ok()


def delay(job: dict) -> float:
    """Seconds from the first attempt to the next."""
    attempt = job["attempts_log"][0]
    return (instant(job["scheduled_at"]) - instant(attempt["started_at"])).total_seconds()


def instant(text: str) -> datetime.datetime:
    return datetime.datetime.fromisoformat(text)


def expect(condition: bool, saw) -> None:
    if not condition:
        raise AssertionError(saw if isinstance(saw, str) else json.dumps(saw, indent=2, default=str))

"""Replays the host's answers in the fake. host/worker/tests/workflow_scripts/script.rs describes the scripts."""

import json
import unittest
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

from jobq import Context, Fatal, Retry, RetryAfter, SignalTimeout, Snooze, StepFailed, waits
from jobq.testing import Crash, FakeContext, FakeSteps

SCRIPTS = Path(__file__).parents[5] / "tests/support/workflows.ndjson"


class Handler:
    def __init__(self, ctx: Context) -> None:
        self.ctx = ctx
        self.answers: list[str] = []
        self.awaited: list[str] = []
        self.committed: list[str] = []

    def perform(self, calls: list[Any]) -> None:
        for call in calls:
            getattr(self, call["op"])(call)

    def step(self, call: Any) -> None:
        name = call["name"]
        try:
            ids = (self.ctx.step_once if call.get("once") else self.ctx.step)(name, lambda: self.work(call))
        except StepFailed:
            self.answers.append(f"{name} failed")
            return
        self.answers.append(f"{name} ok")
        self.awaited += ids
        self.committed += ids

    def work(self, call: Any) -> list[str]:
        self.answers.append(f"ran {call['name']}")
        self.perform(call.get("calls", []))
        ids = [self.ctx.enqueue("child", None) for _ in range(call["children"])]
        thrown = {
            "retry_after": RetryAfter("later", seconds=3600),
            "snooze": Snooze(seconds=3600),
            "fatal": Fatal("never"),
        }
        if "throws" in call:
            raise thrown[call["throws"]]
        return ids

    def steps(self, call: Any) -> None:
        for number in range(call["count"]):
            self.ctx.step(str(number), lambda: "x" * (call["size"] - 2))

    def wait(self, call: Any) -> None:
        try:
            first = self.ctx.wait_for_first(*map(self.wait_of, call["waits"]))
        except SignalTimeout as timeout:
            self.answers.append(f"{timeout.signal} timed out")
            return
        if first.value is None:
            self.answers.append(f"{first.name} over")
        elif isinstance(first.value, str):
            self.answers.append(f"{first.name} got {first.value}")
        else:
            self.answers.append(f"{first.name} ended {','.join(job.status for job in first.value)}")

    def wait_of(self, wait: Any) -> Any:
        if wait["kind"] == "sleep":
            return waits.sleep(wait["name"], wait["ms"] / 1000)
        if wait["kind"] == "signal":
            return waits.signal(wait["name"], timeout=wait["ms"] / 1000 if "ms" in wait else None)
        return waits.jobs(wait["name"], self.awaited)

    def enqueue(self, _: Any) -> None:
        self.awaited.append(self.ctx.enqueue("child", None))

    def patched(self, call: Any) -> None:
        self.answers.append(f"{call['name']} {json.dumps(self.ctx.patched(call['name']))}")

    def retire(self, call: Any) -> None:
        self.ctx.retire_patch(call["name"])


def end_of(ctx: FakeContext, handler: Handler, calls: list[Any]) -> str:
    try:
        ctx.run(handler.perform, calls)
    except Crash:
        return "crashed"
    except Snooze:
        return "suspended"
    except Fatal:
        return "dead"
    except Retry as error:
        return "stuck" if "left its history" in str(error) else "failed"
    return "completed"


class ScriptsTest(unittest.TestCase):
    def test_the_fake_answers_as_the_host_does(self) -> None:
        for script in map(json.loads, SCRIPTS.read_text(encoding="utf-8").splitlines()):
            with self.subTest(script["name"]):
                self.replay(script["attempts"])

    def replay(self, attempts: list[Any]) -> None:
        steps = FakeSteps()
        children: list[str] = []
        for number, attempt in enumerate(attempts):
            for name in attempt.get("signals", []):
                steps.send_signal(name, name)
            for id in children if attempt.get("cancels") else []:
                steps.finish_job(id, status="cancelled")
            steps.crash_in = attempt.get("crash_in")

            ctx = FakeContext(steps=steps, now=datetime(2026, 1, 1, tzinfo=UTC) + timedelta(hours=2 * number))
            handler = Handler(ctx)
            end = end_of(ctx, handler, attempt["calls"])
            children += handler.committed
            self.assertEqual((number, handler.answers, end), (number, attempt["answers"], attempt["end"]))

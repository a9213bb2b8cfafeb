"""Reads jobs as a JSON array from stdin, runs each to its end on the fake, and prints how they have ended."""

import importlib
import json
import sys
from datetime import UTC, datetime, timedelta

from jobq import Fatal, RetryAfter, Snooze
from jobq.handler.answers import answer_to
from jobq.testing import FakeContext, FakeSteps
from jobq.worker.requests import send

HOUR = 3600


def run(type, payload, signals):
    handle = importlib.import_module(f"jobs.{type}").handle
    steps = FakeSteps()
    for name, value in signals.items():
        steps.send_signal(name, value)
    attempts = 0
    now = datetime.now(UTC)
    while True:
        now += timedelta(seconds=1)
        settings = {"max_attempts": 2, "timeout": 600, "http": send}
        ctx = FakeContext(job_type=type, attempt=attempts + 1, now=now, steps=steps, **settings)
        try:
            return {"status": "completed", "attempts": attempts + 1, "result": ctx.run(handle, payload)}
        except Exception as error:
            answer = answer_to(error)

        if not isinstance(answer, Snooze):
            attempts += 1
        if isinstance(answer, RetryAfter):
            return {"status": "waiting", "attempts": attempts, "error": str(answer)}
        if isinstance(answer, Fatal) or attempts == 2:
            return {"status": "dead", "attempts": attempts, "error": str(answer)}

        for child in ctx.follow_ups:
            ending = run(child.type, child.payload, {})
            steps.finish_job(child.id, ending.get("result"), ending["status"])
        if isinstance(answer, Snooze) and answer.seconds > HOUR and not ctx.follow_ups:
            return {"status": "waiting", "attempts": attempts}


print(json.dumps([run(**job) for job in json.load(sys.stdin)]))

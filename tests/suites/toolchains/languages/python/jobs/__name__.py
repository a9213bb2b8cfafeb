"""Does what no handler should, and what the template's does not:
{"do": DEED, "type", "url", "id", "ms"}, where DEED is one of the cases in `handle`.
"""

import contextlib
import logging
import os
import random
import secrets
import uuid
from dataclasses import dataclass

from jobq import Context, Fatal, RetryAfter, SignalTimeout, StepFailed, waits


@dataclass
class Payload:
    do: str
    type: str = ""
    url: str = ""
    id: str = ""
    ms: int = 0


def handle(payload: Payload, ctx: Context) -> dict:
    assert not logging.getLogger("urllib3").isEnabledFor(logging.DEBUG), "libraries would log their URLs"
    match payload.do:
        case "panic":
            raise ValueError("hostile to the end")
        case "throw":
            raise Exception("a mere text")
        case "loop":
            while True:
                pass
        case "hog":
            hoard = []
            while True:
                hoard.append(bytearray(1 << 20))
        case "follow":
            return {"id": ctx.enqueue(payload.type, {"n": 21})}
        case "print":
            print("no newline", end="")
            return {}
        case "random":
            return {"random": [random.random(), str(uuid.uuid4()), secrets.token_hex(8)]}
        case "fetch":
            response = ctx.http.post(payload.url, json={"from": os.environ["SENDER"]}).raise_for_status()
            return {"status": response.status_code, "body": response.json(), "type": response.headers["content-type"]}
        case "steps":
            ctx.step("mail", lambda: ctx.enqueue(payload.type, {"n": 1234}))
            at = ctx.step("at", lambda: ctx.attempt)
            ctx.sleep("nap", 0.1)
            if ctx.attempt == 1:
                raise RetryAfter("once more", seconds=0)
            return {"at": at, "key": ctx.step_key("at")}
        case "swallow_sleep":
            with contextlib.suppress(BaseException):
                ctx.sleep("grace", "30d")
            return {"slept": True}
        case "failed_step":

            def doomed() -> None:
                ctx.enqueue(payload.type, {"n": 21})
                raise ValueError("doomed")

            with contextlib.suppress(StepFailed):
                ctx.step("doomed", doomed, tries=1)
            return {"ignored": True}
        case "caught_failure":
            return pay(ctx)
        case "race":
            approval = waits.signal("approve")
            first = ctx.wait_for_first(approval, waits.signal("reject"), waits.sleep("deadline", payload.ms / 1000))
            if first.name == "reject":
                ctx.wait_for_first(approval)
            return {"first": first.name, "value": first.value}
        case "signal":
            return {"signal": ctx.wait_for_signal("go")}
        case "signal_timeout":
            try:
                return ctx.wait_for_signal("go", timeout="100ms")
            except SignalTimeout as timeout:
                return {"timed_out": timeout.signal == "go"}
        case "uncaught_timeout":
            return ctx.wait_for_signal("go", timeout=0.1)
        case "children":
            ids = ctx.step("spawn", lambda: [ctx.enqueue(payload.type, {"n": n}) for n in (21, -1)])
            return {"jobs": ctx.wait_for_jobs("children", ids)}
        case "foreign":
            return {"jobs": ctx.wait_for_jobs("foreign", [payload.id])}
    raise Fatal("no such deed")


def pay(ctx: Context) -> dict:
    def charge() -> None:
        if ctx.attempt == 1:
            raise RetryAfter("declined", seconds=0)

    try:
        ctx.step("card", charge, tries=1)
        return {"paid": True}
    except StepFailed as error:
        ctx.step("invoice", lambda: True)
        ctx.sleep("nap", 0.1)
        caught = error.message
    if ctx.attempt == 1:
        raise RetryAfter("once more", seconds=0)
    return {"caught": caught}

"""Does what no handler should, and what the template's does not:
{"do": DEED, "type", "url", "id"}, where DEED is one of the cases in `handle`.
"""

import contextlib
import logging
import os
import random
import secrets
import uuid
from dataclasses import dataclass

from jobq import Context, Fatal, RetryAfter, SignalTimeout


@dataclass
class Payload:
    do: str
    type: str = ""
    url: str = ""
    id: str = ""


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

            with contextlib.suppress(ValueError):
                ctx.step("doomed", doomed)
            return {"ignored": True}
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

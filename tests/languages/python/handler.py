"""Does what no handler should, and what the template's does not:
{"do": "panic" | "throw" | "loop" | "hog" | "follow" | "random" | "fetch" | "steps" | "print", "type", "url"}.
"""

import logging
import os
import random
import secrets
import uuid
from dataclasses import dataclass
from datetime import datetime

from jobq import Context, Fatal, FollowUp, RetryAfter


@dataclass
class Payload:
    do: str
    type: str = ""
    url: str = ""


def import_late() -> None:
    """The standard library imports modules for these calls, and has no files to import from in an attempt."""
    datetime.strptime("31 Dec 2026", "%d %b %Y")
    "ü.example".encode("idna"), "€".encode("cp1252")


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
            return {"id": ctx.enqueue(FollowUp(payload.type, {"n": 21}))}
        case "print":
            print("no newline", end="")
            return {}
        case "random":
            import_late()
            return {"random": [random.random(), str(uuid.uuid4()), secrets.token_hex(8)]}
        case "fetch":
            response = ctx.http.post(payload.url, json={"from": os.environ["SENDER"]}).raise_for_status()
            return {"status": response.status_code, "body": response.json(), "type": response.headers["content-type"]}
        case "steps":
            ctx.step("mail", lambda: ctx.enqueue(FollowUp(payload.type, {"n": 1234})))
            at = ctx.step("at", lambda: ctx.attempt)
            ctx.sleep("nap", 0.1)
            if ctx.attempt == 1:
                raise RetryAfter("once more", seconds=0)
            return {"at": at, "key": ctx.step_key("at")}
    raise Fatal("no such deed")

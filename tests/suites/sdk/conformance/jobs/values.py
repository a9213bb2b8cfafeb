from dataclasses import dataclass
from datetime import datetime

from jobq import Context


@dataclass
class Payload:
    big: int
    text: str


def handle(payload: Payload, ctx: Context):
    when = datetime.fromisoformat("2030-01-02T13:00:00+01:00")
    stored = ctx.step("when", lambda: when)
    nothing = ctx.step("nothing", lambda: None)
    return {"big": payload.big, "text": payload.text, "when": when, "stored": stored.strip(), "nothing": nothing}

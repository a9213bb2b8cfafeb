import asyncio
from functools import partial

from jobq import Context, Fatal, StepFailed


def decline():
    raise Fatal("declined")


async def double(n: int):
    return 2 * n


async def handle(payload: dict[str, str], ctx: Context):
    def fail_once():
        if ctx.interrupted == 0:
            raise OSError("flaky")
        return ctx.interrupted

    match payload["do"]:
        case "flaky":
            return ctx.step("charge", fail_once)
        case "catch":
            try:
                return ctx.step("charge", decline)
            except StepFailed as error:
                return [error.step, error.name, error.message]
        case "uncaught":
            return ctx.step("charge", decline)
        case "once":
            return ctx.step_once("charge", fail_once)
        case "duplicate":
            ctx.step("twice", lambda: 1)
            return ctx.step("twice", lambda: 2)
        case "unstorable":
            return ctx.step("number", lambda: float("nan"))
        case "concurrent":
            doubles = await asyncio.gather(*(ctx.step(f"double:{n}", partial(double, n)) for n in range(3)))
            return [*doubles, ctx.patched("new")]

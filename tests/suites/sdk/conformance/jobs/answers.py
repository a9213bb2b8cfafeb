from jobq import Context, Fatal, Retry, RetryAfter, Snooze


def handle(payload: dict[str, str], ctx: Context):
    match payload["do"]:
        case "fatal":
            raise Fatal("no such order")
        case "retry":
            if ctx.attempt == 1:
                raise Retry("not yet")
            return "second attempt"
        case "retry_after":
            raise RetryAfter("busy", seconds=12 * 3600)
        case "snooze":
            raise Snooze(seconds=12 * 3600)
        case "crash":
            raise ValueError("a bug")
        case "unstorable":
            return {"items": [1, float("nan")]}
        case "bad_option":
            return ctx.enqueue("answers", {}, priority=40_000)

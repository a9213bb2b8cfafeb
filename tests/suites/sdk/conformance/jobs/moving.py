"""Stores every kind of outcome before it waits for `go`, and reads them all afterwards."""

from jobq import Context, Fatal, StepFailed, waits


def handle(payload, ctx: Context):
    def place():
        return "worker" if ctx.memory_limit is None else "sandbox"

    def decline():
        raise Fatal(f"declined in the {place()}")

    first = ctx.step("first", place)
    big = ctx.step("big", lambda: 2**60 + 1)
    is_patched = ctx.patched("new")
    try:
        failure = ctx.step("charge", decline)
    except StepFailed as error:
        failure = error.message
    ids = ctx.step("child", lambda: [ctx.enqueue("answers", {"do": "retry"})])
    [child] = ctx.wait_for_jobs("children", ids)
    winner = ctx.wait_for_first(waits.signal("never"), waits.sleep("nap", "10ms")).name
    signal = ctx.wait_for_signal("go")
    return [first, big, is_patched, failure, child.result, winner, signal, ctx.step("last", place)]

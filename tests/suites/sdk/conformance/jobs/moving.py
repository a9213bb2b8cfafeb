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
    # A wait for a signal must begin before a job is enqueued outside steps.
    ctx.wait_for_first(waits.signal("go"), waits.sleep("at once", 0))
    follow_up = ctx.enqueue("answers", {"do": "nothing"})
    told = ctx.step("tell", lambda: follow_up)
    signal = ctx.wait_for_signal("go")
    if told != follow_up:
        raise Fatal(f"the follow-up job was {told}, and is {follow_up}")
    return [first, big, is_patched, failure, child.result, winner, signal, ctx.step("last", place)]

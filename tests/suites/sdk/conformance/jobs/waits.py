from jobq import Context, SignalTimeout, waits


def handle(payload: dict[str, str], ctx: Context):
    def enqueue():
        return [ctx.enqueue("answers", {"do": each}) for each in ("nothing", "fatal", "retry")]

    match payload["do"]:
        case "signal":
            return ctx.wait_for_signal("approved")
        case "catch":
            try:
                return ctx.wait_for_signal("approved", timeout="50ms")
            except SignalTimeout as error:
                return error.signal
        case "uncaught":
            return ctx.wait_for_signal("approved", timeout="50ms")
        case "ask":
            ctx.enqueue("answers", {"do": "nothing"})
            return ctx.wait_for_signal("approved")
        case "notify":
            ctx.wait_for_first(waits.signal("approved"), waits.signal("rejected"))
            ctx.enqueue("answers", {"do": "nothing"})
            ctx.wait_for_first(waits.signal("rejected"), waits.sleep("cool-off", "300ms"))
            return "notified"
        case "race":
            return ctx.wait_for_first(waits.signal("approved"), waits.sleep("deadline", "50ms")).name
        case "past":
            ctx.sleep("until", -5)
            return "awake"
        case "unchecked" | "checked":
            jobs = ctx.wait_for_jobs("child", ctx.step("enqueue", lambda: [ctx.enqueue("answers", {"do": "fatal"})]))
            ctx.step("report", lambda: payload["do"] == "checked" and jobs[0].status)
            ctx.sleep("nap", "200ms")
            return [job.result for job in jobs]
        case "children":
            jobs = ctx.wait_for_jobs("children", ctx.step("enqueue", enqueue))
            return [[job.status, job.result] for job in jobs]

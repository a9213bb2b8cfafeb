# A script is a single file, so the runner appends this one to `workflow.py`.

import jobq


async def handle(payload, ctx):
    sdk = Sdk(
        SignalTimeout=jobq.SignalTimeout,
        StepFailed=jobq.StepFailed,
        fatal=jobq.Fatal,
        retry_after=lambda message, seconds: jobq.RetryAfter(message, seconds=seconds),
        snooze=lambda seconds: jobq.Snooze(seconds=seconds),
        step_once=ctx.step_once,
        log=print,
    )
    return await Run(payload, ctx, sdk).to_end()

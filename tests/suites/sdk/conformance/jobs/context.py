import logging
import os

from jobq import Context


def handle(payload, ctx: Context):
    logging.info("a line")
    ctx.progress(50, "half")
    return {
        "type": ctx.job_type,
        "attempt": ctx.attempt,
        "of": ctx.max_attempts,
        "timeout": int(ctx.timeout),
        "key": ctx.step_key("pay") == f"{ctx.job_id}:pay",
        "ordered": ctx.enqueued_at <= ctx.scheduled_at <= ctx.started_at,
        "has_time": ctx.remaining_seconds() > 0,
        "cancelled": ctx.is_cancelled(),
        "traceparent": ctx.traceparent,
        "greeting": os.environ["GREETING"],
    }

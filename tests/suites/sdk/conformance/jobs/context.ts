import type { Context } from 'jobq-sdk'

export function handle(_: unknown, ctx: Context) {
  ctx.log.info('a line')
  ctx.progress(50, 'half')
  return {
    type: ctx.jobType,
    attempt: ctx.attempt,
    of: ctx.maxAttempts,
    timeout: ctx.timeoutMs / 1000,
    key: ctx.stepKey('pay') === `${ctx.jobId}:pay`,
    ordered: ctx.enqueuedAt <= ctx.scheduledAt && ctx.scheduledAt <= ctx.startedAt,
    has_time: ctx.remainingMs() > 0,
    cancelled: ctx.isCancelled() || ctx.signal.aborted,
    traceparent: ctx.traceparent ?? null,
    greeting: ctx.env.GREETING === process.env.GREETING && process.env.GREETING,
  }
}

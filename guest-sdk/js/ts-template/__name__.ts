// The handler for the job type `__name__`: doubles a number.

// The sandbox has this module built in. Install the package for types, tests and workers.
import { type Context, fatal, retry, retryAfter, snooze } from 'jobq-sdk'

// The largest accepted number.
const MAX_N = 1_000_000

export interface Payload {
  n: number
  /** The state of a simulated external service. */
  service?: 'up' | 'down' | 'busy' | 'closed'
}

export interface Result {
  doubled: number
}

/** Runs one attempt. Return the result, or throw for any other outcome. It can be `async`. */
export function handle(payload: Payload, ctx: Context): Result {
  const { n, service = 'up' } = payload

  // A retry wouldn't help, so fail the job permanently. Nothing else checks the payload against its type.
  if (!Number.isInteger(n)) throw fatal('bad payload: `n` is not an integer')
  if (n < 0 || n > MAX_N) throw fatal(`\`n\` is ${n}, which is not in 0 to ${MAX_N}`)

  ctx.log.info(`doubling ${n}, attempt ${ctx.attempt} of ${ctx.maxAttempts}`)

  switch (service) {
    // Fail the attempt and retry after the job type's backoff. Any other error does the same.
    case 'down':
      throw retry('the service is down')
    // Fail the attempt and retry after this delay.
    case 'busy':
      throw retryAfter('the service is busy', '30s')
    // Run again after this delay, without counting the attempt.
    case 'closed':
      throw snooze('1m')
  }
  return { doubled: n * 2 }
}

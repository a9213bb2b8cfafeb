// The handler of the job type `__name__`: doubles a number. Edit this file. jobq/index.d.ts describes what it can use.

import { fatal, retry, retryAfter, snooze } from './jobq/index.js'

// The largest number that is accepted.
const MAX_N = 1_000_000

/**
 * Runs one attempt. The return value becomes the result, as JSON. Throw any other answer. It may be `async`.
 *
 * @param {{ n: number, service?: 'up' | 'down' | 'busy' | 'closed' }} payload `service`: the state of the service that
 * does the doubling
 * @param {import('./jobq/index.js').Context} ctx
 */
export function handle(payload, ctx) {
  const { n, service = 'up' } = payload

  // Another attempt wouldn't help: the job is dead at once.
  if (!Number.isInteger(n)) throw fatal('bad payload: `n` is not an integer')
  if (n < 0 || n > MAX_N) throw fatal(`\`n\` is ${n}, which is not in 0 to ${MAX_N}`)

  ctx.log.info(`doubling ${n}, attempt ${ctx.attempt} of ${ctx.maxAttempts}`)

  switch (service) {
    // The attempt fails, and the job runs again after the backoff of its type. Any other error does the same.
    case 'down':
      throw retry('the service is down')
    // The attempt fails, and the job runs again after this delay.
    case 'busy':
      throw retryAfter('the service is busy', '30s')
    // Not a failure: the job runs again after this delay, and the attempt isn't counted.
    case 'closed':
      throw snooze('1m')
  }
  return { doubled: n * 2 }
}

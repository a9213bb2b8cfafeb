// The handler of the job type `checkout`: gets a large order approved, charges it, waits, and asks for a review.
//
// Each step is recorded when it has finished. If the attempt fails or the daemon dies, the next attempt resumes after
// the last step that was recorded. A step that throws is retried by itself.

import { ensureOk, fatal, SignalTimeout } from 'jobq-sdk'

// How long a service may take, in milliseconds.
const TIMEOUT = 2_000

// An order with a higher total needs approval.
const APPROVAL_LIMIT = 50_000

/**
 * @param {{ order: number }} payload
 * @param {import('jobq-sdk').Context} ctx
 */
export async function handle({ order: number }, ctx) {
  if (!Number.isInteger(number)) throw fatal('bad payload: `order` is not an integer')

  const order = await ctx.step('fetch', () => fetchOrder(number, ctx))
  if (order.total > APPROVAL_LIMIT) {
    try {
      // Until the signal arrives or the time is over, this ends the attempt, like the sleep below.
      const approval = await ctx.waitForSignal('approval', { timeout: `${ctx.env.APPROVAL_SECONDS}s` })
      if (approval?.approved !== true) return { declined: 'rejected' }
    } catch (error) {
      if (error instanceof SignalTimeout) return { declined: 'expired' }
      throw error
    }
  }
  const charge = await ctx.step('charge', () => pay(number, order.total, ctx))
  ctx.log.info(`order ${number} is paid by charge ${charge.id}`)

  // Until the time is over, this ends the attempt. It holds no slot and isn't counted.
  await ctx.sleep('remind', `${ctx.env.REMIND_SECONDS}s`)

  // Enqueued in the transaction that completes this job: once, or not at all.
  ctx.enqueue('send_email', {
    to: order.email,
    subject: `Your order ${number}`,
    text: 'How do you like it? We would be glad about a review.',
  })
  return { charged: charge.id }
}

async function fetchOrder(number, ctx) {
  const response = await fetch(`${ctx.env.SHOP_URL}/orders/${number}`, { signal: AbortSignal.timeout(TIMEOUT) })
  // A 5xx or a timeout is another try of the step, after `Retry-After` if there is one; a 404 makes the job dead.
  await ensureOk(response)
  return response.json()
}

async function pay(number, amount, ctx) {
  const response = await fetch(`${ctx.env.SHOP_URL}/charges`, {
    method: 'POST',
    body: JSON.stringify({ order: number, amount }),
    headers: {
      Authorization: `Bearer ${ctx.env.PAY_KEY}`,
      'Content-Type': 'application/json',
      // The same in every attempt. If this one dies before the step is recorded, the next one sends the request again,
      // and the payment service recognizes it.
      'Idempotency-Key': ctx.stepKey('charge'),
    },
    signal: AbortSignal.timeout(TIMEOUT),
  })
  await ensureOk(response)
  return response.json()
}

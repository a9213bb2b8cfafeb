// The handler of the job type `checkout`: charges an order, waits, and asks the customer for a review.
//
// Each step is recorded when it has finished. If the attempt fails or the daemon dies, the next attempt resumes after the
// last step that was recorded.

import { fatal } from './jobq/index.js'

// How long a service may take, in milliseconds.
const TIMEOUT = 2_000

/**
 * @param {{ order: number }} payload
 * @param {import('./jobq/index.js').Context} ctx
 */
export function handle({ order: number }, ctx) {
  if (!Number.isInteger(number)) throw fatal('bad payload: `order` is not an integer')

  const order = ctx.step('fetch', () => fetchOrder(number, ctx))
  const charge = ctx.step('charge', () => pay(number, order.total, ctx))
  ctx.log.info(`order ${number} is paid by charge ${charge.id}`)

  // Until the time is over, this ends the attempt. It holds no slot and isn't counted.
  ctx.sleep('remind', `${ctx.env.REMIND_SECONDS}s`)

  // Enqueued in the transaction that completes this job: once, or not at all.
  ctx.enqueue({
    jobType: 'send_email',
    payload: {
      to: order.email,
      subject: `Your order ${number}`,
      text: 'How do you like it? We would be glad about a review.',
    },
  })
  return { charged: charge.id }
}

function fetchOrder(number, ctx) {
  // A 5xx or a timeout is another attempt, after `Retry-After` if there is one; a 404 makes the job dead.
  return ctx.http.get(`${ctx.env.SHOP_URL}/orders/${number}`, { timeout: TIMEOUT }).orThrow().json()
}

function pay(number, amount, ctx) {
  const response = ctx.http.post(`${ctx.env.SHOP_URL}/charges`, {
    json: { order: number, amount },
    headers: {
      Authorization: `Bearer ${ctx.env.PAY_KEY}`,
      // The same in every attempt. If this one dies before the step is recorded, the next one sends the request again, and
      // the payment service recognizes it.
      'Idempotency-Key': ctx.stepKey('charge'),
    },
    timeout: TIMEOUT,
  })
  return response.orThrow().json()
}

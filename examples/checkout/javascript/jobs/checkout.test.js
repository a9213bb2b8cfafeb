// Tests of checkout.js, in Node.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { handle } from './checkout.js'
import { attempt, fake } from 'jobq-sdk/testing'

const env = { SHOP_URL: 'https://127.0.0.1:1', PAY_KEY: 'key', REMIND_SECONDS: '0', APPROVAL_SECONDS: '3600' }
const order = {
  url: 'https://127.0.0.1:1/orders/17',
  response: { json: { id: 17, total: 950, email: 'ana@example.com' } },
}
const largeOrder = { ...order, response: { json: { ...order.response.json, total: 50_001 } } }
const charge = {
  method: 'POST',
  url: 'https://127.0.0.1:1/charges',
  headers: { authorization: 'Bearer key' },
  json: { order: 17, amount: 950 },
  response: { json: { id: 'ch_1' } },
}
const completed = { tag: 'completed', val: { charged: 'ch_1' } }

test('charges and writes to the customer', async () => {
  const ctx = fake({ env, http: [order, charge] })
  assert.deepEqual(await attempt(handle, { order: 17 }, ctx), completed)
  assert.equal(ctx.followUps[0].payload.to, 'ana@example.com')
})

test('waits before it writes', async () => {
  const ctx = fake({ env: { ...env, REMIND_SECONDS: '86400' }, http: [order, charge] })
  assert.equal((await attempt(handle, { order: 17 }, ctx)).tag, 'snooze')
  assert.deepEqual(ctx.followUps, [])
})

test('a crash after the charge charges again with the same key', async () => {
  const first = fake({ env, http: [order, charge], crashIn: 'charge' })
  assert.equal((await attempt(handle, { order: 17 }, first)).tag, 'crashed')
  const second = fake({ env, http: [charge], after: first })
  assert.deepEqual(await attempt(handle, { order: 17 }, second), completed)
  assert.equal(second.requests[0].headers['idempotency-key'], first.requests[1].headers['idempotency-key'])
})

test('a large order is charged only after its approval', async () => {
  const first = fake({ env, http: [largeOrder] })
  assert.deepEqual(await attempt(handle, { order: 17 }, first), { tag: 'snooze', val: 3_600_000 })
  const http = [{ ...charge, json: { order: 17, amount: 50_001 } }]
  const second = fake({ env, http, after: first, signals: { approval: { approved: true, by: 'finance' } } })
  assert.deepEqual(await attempt(handle, { order: 17 }, second), completed)
})

test('a large order that is rejected or expires is not charged', async () => {
  for (const [events, declined] of [
    [{ signals: { approval: { approved: false, by: 'finance' } } }, 'rejected'],
    [{ signals: { approval: null } }, 'rejected'],
    [{ timeOut: ['approval'] }, 'expired'],
  ]) {
    const ctx = fake({ env, http: [largeOrder], ...events })
    assert.deepEqual(await attempt(handle, { order: 17 }, ctx), { tag: 'completed', val: { declined } })
    assert.deepEqual(ctx.followUps, [])
  }
})

test('an unknown order makes the job dead', async () => {
  const ctx = fake({ env, http: [{ url: order.url, response: { status: 404 } }] })
  assert.equal((await attempt(handle, { order: 17 }, ctx)).tag, 'fatal')
})

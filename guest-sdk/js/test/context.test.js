import assert from 'node:assert/strict'
import { test } from 'node:test'
import { attempt, fake } from '../sdk/testing.js'

test('the attempt has its times, limits and environment', () => {
  const ctx = fake({ enqueuedAt: new Date(1000), timeoutMs: 5000, env: { TOKEN: 'abc' }, fuelLimit: undefined })
  assert.deepEqual(
    [ctx.enqueuedAt, ctx.timeoutMs, ctx.memoryLimit, ctx.fuelLimit, ctx.env.TOKEN],
    [new Date(1000), 5000, 134_217_728, undefined, 'abc'],
  )
  assert.ok(ctx.startedAt instanceof Date && ctx.scheduledAt instanceof Date)
})

test('a follow-up job has the options of the Node client', () => {
  const ctx = fake()
  const payload = { to: 'a' }
  assert.equal(ctx.enqueue('mail', payload, { in: '1m', key: 'k', uniqueFor: 5000, tags: { a: 'b' } }), 'follow-up 1')
  payload.to = 'changed later'
  ctx.enqueue('mail')
  assert.deepEqual(ctx.followUps, [
    { type: 'mail', payload: { to: 'a' }, in: 60_000, key: 'k', uniqueFor: '5000ms', tags: { a: 'b' } },
    { type: 'mail', payload: {} },
  ])
})

test('an invalid follow-up job is refused', () => {
  const { enqueue } = fake()
  assert.throws(() => enqueue({ jobType: 'mail', payload: {} }), /call `ctx.enqueue\(type, payload, options\)`/)
  assert.throws(() => enqueue('mail', () => {}), /cannot be written as JSON/)
  assert.throws(() => enqueue('mail', {}, { priority: '5' }), /`priority` must be an integer/)
  assert.throws(() => enqueue('mail', {}, { delayMs: 5 }), /no option delayMs/)
  assert.throws(() => enqueue('mail', {}, { in: 5, at: new Date() }), /cannot be used together/)
})

test('progress is bounded', () => {
  const ctx = fake()
  for (const percent of [-5, 50.4, 400, Number.NaN]) ctx.progress(percent, 'at work')
  assert.deepEqual(
    ctx.shown.map(([percent]) => percent),
    [0, 50, 100, 0],
  )
})

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { StepError } from '../index.js'
import { attempt, fake } from '../testing.js'

// Charges, ships and reports what it has done itself.
const order = (payload, ctx) => {
  const done = []
  const charge = ctx.step('charge', () => {
    done.push(`charged with ${ctx.stepKey('charge')}`)
    return { id: 'ch_1', at: new Date(0) }
  })
  const parcel = ctx.step('ship', () => {
    done.push(`shipped ${charge.id}`)
    return 17
  })
  return { charge, parcel, done }
}

test('an attempt goes on after the last stored step', () => {
  const first = fake({ jobId: 'job', crashAfter: 'charge' })
  assert.equal(attempt(order, {}, first).tag, 'crashed')
  assert.deepEqual(first.steps, { charge: { value: { id: 'ch_1', at: '1970-01-01T00:00:00.000Z' }, interrupted: 0 } })
  const second = fake({ after: first })
  const { val } = attempt(order, {}, second)
  assert.equal(second.attempt, 2)
  assert.deepEqual(val, { charge: { id: 'ch_1', at: '1970-01-01T00:00:00.000Z' }, parcel: 17, done: ['shipped ch_1'] })
})

test('a value is the same in the first attempt and later', () => {
  const values = (ctx) => [{ at: new Date(0), no: undefined }, undefined, null, Number.NaN, 'é'].map((value, i) => ctx.stepN('value', i, () => value))
  const first = fake()
  const wanted = [{ at: '1970-01-01T00:00:00.000Z' }, null, null, null, 'é']
  assert.deepEqual(values(first), wanted)
  assert.deepEqual(values(fake({ after: first })), wanted)
  assert.deepEqual(Object.keys(first.steps), ['value:0', 'value:1', 'value:2', 'value:3', 'value:4'])
})

test('an interrupted step runs again, and one that may run only once does not', () => {
  const charge = (name) => (payload, ctx) => ctx[name]('charge', () => 'charged')
  for (const [name, tag] of [['step', 'completed'], ['stepOnce', 'fatal']]) {
    const first = fake({ crashIn: 'charge' })
    assert.equal(attempt(charge(name), {}, first).tag, 'crashed')
    assert.equal(attempt(charge(name), {}, fake({ after: first })).tag, tag)
  }
})

test('a forgotten step runs again', () => {
  const ctx = fake({ steps: { a: { value: 1, interrupted: 0 } } })
  assert.equal(ctx.step('a', () => 2), 1)
  ctx.forgetStep('a')
  assert.equal(ctx.step('a', () => 2), 2)
})

test('a sleep snoozes until its stored end', () => {
  const nap = (payload, ctx) => {
    ctx.sleep('nap', '1d')
    return 'awake'
  }
  const first = fake()
  const { tag, val } = attempt(nap, {}, first)
  assert.ok(tag === 'snooze' && val > 86_000_000 && val <= 86_400_000, `${tag} ${val}`)
  const second = attempt(nap, {}, fake({ after: first }))
  assert.ok(second.tag === 'snooze' && second.val <= val, JSON.stringify(second))
  const steps = { nap: { value: Date.now() - 1, interrupted: 0 } }
  assert.deepEqual(attempt(nap, {}, fake({ steps })), { tag: 'completed', val: 'awake' })
})

test('a refused step is fatal and says why', () => {
  const cases = {
    duplicate: [(ctx) => ctx.step('a', () => ctx.step('a', () => 1)), /step `a` was begun twice/],
    'too-large': [(ctx) => ctx.step('a', () => 'x'.repeat(300_000)), /step `a` would store more than 262144 bytes/],
    invalid: [(ctx) => ctx.step('', () => 1), /step `` was refused: its name has 0 bytes/],
  }
  for (const [kind, [act, why]] of Object.entries(cases)) {
    assert.throws(() => act(fake()), (error) => error instanceof StepError && error.kind === kind && why.test(error.message))
    assert.equal(attempt((_, ctx) => act(ctx), {}, fake()).tag, 'fatal')
  }
  assert.throws(() => fake().step('a', async () => 1), /returned a promise/)
  assert.throws(() => fake().step(7, () => 1), /name of a step is not a string/)
})

test('a step that throws stores nothing', () => {
  const first = fake()
  assert.throws(() => first.step('a', () => { throw new RangeError('no') }), RangeError)
  assert.deepEqual(first.steps, { a: { interrupted: 1 } })
})

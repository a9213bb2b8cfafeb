import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { retry, StepError } from '../sdk/index.js'
import { attempt, fake } from '../sdk/testing.js'

const run = (work, ctx = fake()) => attempt(() => work(ctx), {}, ctx)
const types = (ctx) => ctx.followUps.map(({ type }) => type)

test('an attempt resumes after the last stored step', async () => {
  async function order(ctx) {
    const done = []
    const charge = await ctx.step('charge', async () => done.push('charged') && { id: 'ch_1' })
    await ctx.step('ship', () => done.push(`shipped ${charge.id}`))
    return done
  }
  const first = fake({ crashAfter: 'charge' })
  assert.equal((await run(order, first)).tag, 'crashed')
  assert.deepEqual(first.steps, { charge: { value: { id: 'ch_1' }, interrupted: 0 } })
  const second = fake({ after: first })
  assert.deepEqual(await run(order, second), { tag: 'completed', val: ['shipped ch_1'] })
  assert.equal(second.attempt, 2)
})

test('a value is the same in the first attempt and later', async () => {
  const given = [{ at: new Date(0), no: undefined }, undefined, null, Number.NaN, 'é']
  const values = (ctx) => Promise.all(given.map((value, i) => ctx.stepN('value', i, () => value)))
  const expected = [{ at: '1970-01-01T00:00:00.000Z' }, null, null, null, 'é']
  const first = fake()
  assert.deepEqual(await values(first), expected)
  assert.deepEqual(await values(fake({ after: first })), expected)
})

test('an interrupted step runs again, unless it may run only once', async () => {
  for (const [method, tag] of [
    ['step', 'completed'],
    ['stepOnce', 'fatal'],
  ]) {
    const charge = (ctx) => ctx[method]('charge', () => 'charged')
    const first = fake({ crashIn: 'charge' })
    assert.equal((await run(charge, first)).tag, 'crashed')
    assert.equal((await run(charge, fake({ after: first }))).tag, tag)
  }
})

test('a forgotten step runs again', async () => {
  const ctx = fake({ steps: { a: { value: 1, interrupted: 0 } } })
  assert.equal(await ctx.step('a', () => 2), 1)
  ctx.forgetStep('a')
  assert.equal(await ctx.step('a', () => 2), 2)
})

test('a refused step is fatal and says why', async () => {
  for (const [kind, work, why] of [
    ['duplicate', (ctx) => ctx.step('a', () => ctx.step('a', () => 1)), /step `a` was used twice/],
    ['too-large', (ctx) => ctx.step('a', () => 'x'.repeat(600_000)), /step `a` would store more than 524288 bytes/],
    ['invalid', (ctx) => ctx.step('', () => 1), /step `` was refused: its name has 0 bytes/],
    ['invalid', (ctx) => ctx.step('a', Promise.resolve()), /step `a` needs a function/],
    ['invalid', (ctx) => ctx.step('a', () => new Map()), /step `a` has run, but its value cannot be stored/],
    ['invalid', (ctx) => ctx.step('a', () => ({ seen: new Set([1]) })), /type Set; return `\[...set]`/],
    ['invalid', (ctx) => ctx.step('a', () => [1].map(async (n) => n)), /type Promise; await it/],
    ['invalid', (ctx) => ctx.step(7, () => 1), /name of a step is not a well-formed string/],
  ]) {
    const error = await work(fake()).catch((thrown) => thrown)
    assert.ok(error instanceof StepError && error.kind === kind && why.test(error.message), error)
    assert.equal((await run(work)).tag, 'fatal')
  }
})

test('using a step without awaiting it is fatal', async () => {
  const uses = [(step) => step.id, (step) => `${step}`, (step) => ({ step }), (step) => ({ ...step }), (step) => !step]
  for (const use of uses) {
    const { tag, val } = await run((ctx) => use(ctx.step('a', () => 0)))
    assert.equal(tag, 'fatal', String(use))
    assert.match(val, /await ctx\.step/)
  }
})

test('a returned answer counts as thrown, but data of the same shape does not', async () => {
  const ctx = fake()
  assert.deepEqual(await run(() => ctx.step('a', () => retry('later')), ctx), { tag: 'retry', val: 'later' })
  assert.deepEqual(ctx.steps.a, { interrupted: 1 })
  assert.equal((await run(() => retry('later'))).tag, 'retry')
  assert.equal((await run(() => ({ tag: 'retry', val: 'later' }))).tag, 'completed')
})

test('returning work instead of doing it is fatal', async () => {
  for (const work of [function* () {}, async function* () {}, () => () => {}]) {
    assert.equal((await run(work)).tag, 'fatal')
    assert.equal((await run((ctx) => ctx.step('a', work))).tag, 'fatal')
  }
})

test('a job belongs to the step that enqueued it, even if steps overlap', async () => {
  const ctx = fake()
  const step = (name) =>
    ctx.step(name, async () => {
      await setImmediate()
      ctx.enqueue(name)
      if (name === 'failing') throw new Error('no')
    })
  await run(() => Promise.allSettled([step('failing'), step('finishing')]), ctx)
  assert.deepEqual(types(ctx), ['finishing'])
  assert.equal(ctx.steps.failing.failure.message, 'Error: no')
})

test('a sleep snoozes until its stored end', async () => {
  const nap = (ctx) => ctx.sleep('nap', '1d').then(() => 'awake')
  const first = fake()
  const { tag, val } = await run(nap, first)
  assert.deepEqual([tag, val], ['snooze', 86_400_000])
  assert.equal((await run(nap, fake({ after: first }))).tag, 'snooze')
  const startedAt = new Date(Date.now() + val)
  assert.deepEqual(await run(nap, fake({ after: first, startedAt })), { tag: 'completed', val: 'awake' })
})

test('a sleep cannot be swallowed, and nothing after it is recorded', async () => {
  const ctx = fake({ http: () => ({}) })
  const effects = [() => ctx.enqueue('a'), () => ctx.log.info('a'), () => fetch('https://a.example')]
  const carryOn = () => Promise.allSettled(effects.map(async (effect) => effect()))
  const { tag } = await run(() => ctx.sleep('nap', '1d').catch(carryOn), ctx)
  assert.deepEqual([tag, ctx.followUps, ctx.lines, ctx.requests], ['snooze', [], [], []])
})

test('no step runs after a sleep that is not awaited, unless the handler keeps its promise', async () => {
  const forgetful = fake()
  const { tag, val } = await run(() => void forgetful.sleep('nap', '1d') ?? forgetful.step('a', () => 1), forgetful)
  assert.deepEqual([tag, Object.keys(forgetful.steps)], ['fatal', []])
  assert.match(val, /await ctx\.sleep/)

  const ctx = fake()
  async function handle() {
    const nap = ctx.sleep('nap', '1d')
    await ctx.step('a', () => 1)
    await nap
  }
  assert.deepEqual([(await run(handle, ctx)).tag, ctx.steps.a.value], ['snooze', 1])
})

test('a step that is running when a sleep begins still finishes', async () => {
  const ctx = fake()
  const slow = () => setImmediate().then(() => ctx.enqueue('mail'))
  assert.equal(
    (await run(async () => Promise.all([ctx.step('slow', slow), ctx.sleep('nap', '1d')]), ctx)).tag,
    'snooze',
  )
  assert.deepEqual(types(ctx), ['mail'])
})

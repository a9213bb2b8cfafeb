import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { fatal, retry } from '../../src/index.js'
import { attempt, fake } from '../../src/testing.js'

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
  assert.deepEqual(first.steps, { charge: { value: { id: 'ch_1' }, turn: 1 } })
  const second = fake({ after: first })
  assert.deepEqual(await run(order, second), { tag: 'completed', val: ['shipped ch_1'] })
  assert.equal(second.attempt, 2)
})

test('a value is the same in the first attempt and later', async () => {
  const given = [{ at: new Date(0), no: undefined }, undefined, null, 'é']
  const values = (ctx) => Promise.all(given.map((value, i) => ctx.step(`value ${i}`, () => value)))
  const expected = [{ at: '1970-01-01T00:00:00.000Z' }, null, null, 'é']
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

test('a refused step is fatal, says why, and cannot be caught', async () => {
  for (const [work, why] of [
    [(ctx) => ctx.step('a', () => ctx.step('a', () => 1)), /`a` was used twice/],
    [(ctx) => ctx.step('a', () => 1).then(() => ctx.step('a', () => 1)), /`a` was used twice/],
    [(ctx) => ctx.step('a', () => 'x'.repeat(600_000)), /would store more than 524288 bytes/],
    [(ctx) => ctx.step('', () => 1), /step `` was refused: its name has 0 bytes/],
    [(ctx) => ctx.step('a', Promise.resolve()), /step `a` needs a function/],
    [(ctx) => ctx.step('a', () => 1, { tries: 0 }), /step `a` has invalid options/],
    [(ctx) => ctx.step('a', () => 1, { retries: 2 }), /step `a` has invalid options/],
    [(ctx) => ctx.step('a', () => new Map()), /step `a` has run, but its value can't be stored/],
    [(ctx) => ctx.step('a', () => ({ seen: new Set([1]) })), /value\.seen has the type Set.*use `\[...set]`/],
    [(ctx) => ctx.step('a', () => [Number.NaN]), /value\[0] is NaN/],
    [(ctx) => ctx.step('a', () => [1].map(async (n) => n)), /value\[0] has the type Promise.*await it/],
    [(ctx) => ctx.step(7, () => 1), /is not a well-formed string: 7/],
    [(ctx) => ctx.step('a', () => void ctx.step('b', () => 1)), /`b` wasn't awaited before step `a` returned/],
    [(ctx) => ctx.stepOnce('a', () => ctx.step('b', () => 1)), /can't contain steps/],
  ]) {
    const ctx = fake()
    const { tag, val } = await run(() => work(ctx).catch(() => ctx.step('invoice', () => 1)), ctx)
    assert.deepEqual([tag, ctx.steps.invoice], ['fatal', undefined], String(work))
    assert.match(val, why)
  }
})

test('using a step without awaiting it is fatal', async () => {
  const uses = [(step) => step.id, (step) => `${step}`, (step) => ({ step }), (step) => ({ ...step }), (step) => !step]
  for (const use of uses) {
    const { tag, val } = await run((ctx) => use(ctx.step('a', () => 0)))
    assert.equal(tag, 'fatal', String(use))
    assert.match(val, /write `await/)
  }
})

test('a step in a function that nothing awaits is fatal', async () => {
  const each = (ctx) => ['a'].forEach(async (name) => await ctx.step(name, () => 1))
  for (const handle of [each, (ctx) => ctx.step('list', () => 1).then(() => each(ctx)), (ctx) => ctx.step('outer', () => each(ctx))]) {
    const { tag, val } = await run(handle)
    assert.equal(tag, 'fatal')
    assert.match(val, /`a` hadn't begun/)
  }
})

test('a later attempt is one of the same job', () => {
  assert.equal(fake({ after: fake({ jobId: 'j' }) }).stepKey('pay'), 'j:pay')
})

test('a result that cannot be stored is withheld, unless it stands for unfinished work', async () => {
  const ctx = fake()
  assert.deepEqual(await run((ctx) => [ctx.enqueue('child'), new Map()], ctx), { tag: 'completed', val: null })
  assert.match(ctx.lines.join(), /the result is withheld, because .*result\[1\] has the type Map/)
  assert.equal(ctx.followUps.length, 1)
  assert.equal((await run(() => [1].map(async () => {}))).tag, 'fatal')
})

test('a returned answer counts as thrown, but data of the same shape does not', async () => {
  assert.deepEqual(await run((ctx) => ctx.step('a', () => fatal('no'))), fatal('step `a` failed: Fatal: no'))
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
  assert.equal(ctx.steps.failing.failure.message, 'no')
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
  const effects = [() => ctx.enqueue('a'), () => ctx.log.info('a'), () => fetch('https://127.0.0.1:1')]
  const carryOn = () => Promise.allSettled(effects.map(async (effect) => effect()))
  const { tag } = await run(() => ctx.sleep('nap', '1d').catch(carryOn), ctx)
  assert.deepEqual([tag, ctx.followUps, ctx.lines, ctx.requests], ['snooze', [], [], []])
})

test('no step runs after a sleep that is neither awaited nor combined', async () => {
  const ctx = fake()
  async function handle() {
    const nap = ctx.sleep('nap', '1d')
    await ctx.step('a', () => 1)
    await nap
  }
  const { tag, val } = await run(handle, ctx)
  assert.deepEqual([tag, ctx.steps], ['fatal', {}])
  assert.match(val, /`nap` wasn't awaited before step `a`/)

  const combined = fake()
  await run(() => Promise.all([combined.sleep('nap', '1d'), combined.step('a', () => 1)]), combined)
  assert.equal(combined.steps.a.value, 1)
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

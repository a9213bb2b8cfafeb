import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { SignalTimeout } from '../../src/index.js'
import { attempt, fake } from '../../src/testing.js'

const DAY = 86_400_000

const run = (work, ctx = fake()) => attempt(() => work(ctx), {}, ctx)
const completed = (val) => ({ tag: 'completed', val })
const approval = (ctx) => ctx.waitForSignal('approved', { timeout: '3d' })

async function resize(ctx) {
  const ids = await ctx.step('resize', () => Promise.all([1, 2, 3].map((i) => ctx.enqueue('thumbnail', i))))
  return ctx.waitForJobs('resized', ids)
}

test('a job snoozes until its signal arrives, and the first value wins', async () => {
  const first = fake()
  assert.deepEqual(await run(approval, first), { tag: 'snooze', val: 3 * DAY })
  const second = fake({ after: first, signals: { approved: { by: 2n ** 60n } } })
  const third = fake({ after: second, signals: { approved: 'a repeat' } })
  for (const ctx of [second, third]) assert.deepEqual(await run(approval, ctx), completed({ by: 2n ** 60n }))
})

test('a signal without a value is not a timeout', async () => {
  for (const value of [null, undefined]) {
    assert.deepEqual(await run(approval, fake({ signals: { approved: value } })), completed(null))
  }
})

test('a timeout counts from the first call, is fatal unless caught, and outlasts a late signal', async () => {
  const day = (n) => new Date(n * DAY)
  const first = fake({ startedAt: day(0) })
  await run(approval, first)
  assert.deepEqual(await run(approval, fake({ after: first, startedAt: day(2) })), { tag: 'snooze', val: DAY })
  const expired = fake({ after: first, startedAt: day(3) })
  const { tag, val } = await run(approval, expired)
  assert.equal(tag, 'fatal')
  assert.match(val, /^SignalTimeout: timed out waiting for signal `approved`/)
  const error = await approval(fake({ after: expired, signals: { approved: true } })).catch((thrown) => thrown)
  assert.ok(error instanceof SignalTimeout && error.signal === 'approved', error)
})

test('only a wait with a timeout can be timed out', async () => {
  const options = { timeOut: ['approved'] }
  assert.equal((await run(approval, fake(options))).tag, 'fatal')
  assert.equal((await run((ctx) => ctx.waitForSignal('approved'), fake(options))).tag, 'snooze')
})

test('a job waits for all of its children, and gets dead and cancelled ones as values', async () => {
  const first = fake()
  assert.equal((await run(resize, first)).tag, 'snooze')
  const [a, b, c] = first.followUpIds
  const second = fake({ after: first, jobs: { [c]: { status: 'cancelled' }, [a]: { result: { width: 64 } } } })
  assert.equal((await run(resize, second)).tag, 'snooze')
  const third = fake({ after: second, jobs: { [b]: { status: 'dead', error: 'corrupt' } } })
  const expected = completed([
    { id: a, status: 'completed', result: { width: 64 }, error: null },
    { id: b, status: 'dead', result: null, error: 'corrupt' },
    { id: c, status: 'cancelled', result: null, error: null },
  ])
  assert.deepEqual(await run(resize, third), expected)
  assert.deepEqual(await run(resize, fake({ after: third, jobs: { [b]: { result: 'retried' } } })), expected)
})

test("a job can read a parent's result, repeat ids, or wait for nothing", async () => {
  const ctx = fake({ parents: { p: { result: 7 } } })
  const parent = { id: 'p', status: 'completed', result: 7, error: null }
  assert.deepEqual(await ctx.waitForJobs('twice', ['p', 'p']), [parent, parent])
  assert.deepEqual(await ctx.waitForJobs('none', []), [])
})

test('job ids are unique across attempts', () => {
  const first = fake()
  assert.notEqual(first.enqueue('a'), fake({ after: first }).enqueue('a'))
})

test('a refused wait is fatal, says why, and stores nothing', async () => {
  for (const [work, why] of [
    [(ctx) => ctx.waitForJobs('w', ['stranger']), /job stranger is neither a child/],
    [(ctx) => ctx.waitForJobs('w', [ctx.enqueue('a')]), /isn't committed yet/],
    [(ctx) => ctx.waitForJobs('w', Array(10_001).fill('a')), /at most 10000 jobs/],
    [(ctx) => ctx.waitForJobs('w', 'id'), /needs an array of job ids/],
    [(ctx) => ctx.waitForJobs('w', Array(1)), /needs an array of job ids/],
    [(ctx) => ctx.waitForJobs('w', [], { timeout: '1s' }), /a wait for jobs has no timeout/],
    [(ctx) => ctx.waitForSignal('w', '3d'), /has invalid options/],
    [(ctx) => ctx.waitForSignal('w', { timeoutMs: 5 }), /has invalid options/],
    [(ctx) => ctx.waitForSignal(''), /its name has 0 bytes/],
    [(ctx) => ctx.step('a', () => ctx.waitForSignal('w')), /the wait `w` is inside step `a`/],
  ]) {
    const ctx = fake({ jobs: { stranger: {} } })
    const { tag, val } = await run(() => work(ctx).catch(() => 'ignored'), ctx)
    assert.deepEqual([tag, ctx.steps.w], ['fatal', undefined], String(work))
    assert.match(val, why)
  }
})

test('a replay must wait for the same thing', async () => {
  const first = fake({ parents: { p: {}, q: {} } })
  await first.waitForJobs('w', ['p'])
  await assert.rejects(async () => fake({ after: first }).waitForJobs('w', ['q']), /for other jobs/)
  await assert.rejects(async () => fake({ after: first }).waitForSignal('w'), /left its history/)
})

test('using a wait without awaiting it is fatal', async () => {
  for (const use of [(wait) => wait.by, (wait) => (wait ? 'ship' : 'refuse')]) {
    const { tag, val } = await run((ctx) => use(approval(ctx)), fake({ signals: { approved: false } }))
    assert.equal(tag, 'fatal', String(use))
    assert.match(val, /write `await/)
  }
})

test('a job is suspended only when its concurrent steps have finished', async () => {
  const ctx = fake()
  const slow = () => setImmediate().then(() => ctx.enqueue('kept'))
  const effects = [() => ctx.step('slow', slow), () => approval(ctx), () => ctx.step('after', () => 1)]
  const { tag } = await run(() => Promise.allSettled(effects.map(async (effect) => effect())), ctx)
  assert.deepEqual([tag, ctx.followUps.length, Object.keys(ctx.steps).sort()], ['snooze', 1, ['after', 'approved', 'slow']])
})

// Steps and waits race only with each other.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate, setTimeout as delay } from 'node:timers/promises'
import { attempts } from './attempts.js'

const OPTIONS = { http: () => ({}), signals: { approve: 1 } }

const request = () => fetch('https://127.0.0.1:1')

test('a timer beside a step or a wait is fatal, and the error says where it was set', async () => {
  for (const pending of [(_, step) => step('a'), (ctx) => ctx.sleep('a', '1d')]) {
    let timer
    function handleWithTimeout(ctx, step) {
      return Promise.race([pending(ctx, step), new Promise((resolve) => (timer = setTimeout(resolve, 3_600_000)))])
    }
    const { tags, last, effects } = await attempts(handleWithTimeout, {})
    clearTimeout(timer)
    assert.deepEqual([tags, effects], [['fatal'], []])
    assert.match(last, /timer .* `a`.* move that code into a step[^]*at handleWithTimeout .*races\.test\.js/)
  }
})

test('I/O that resumes the handler beside a wait is fatal, even if that wait has lost', async () => {
  const decided = (ctx) => Promise.race([ctx.waitForSignal('approve'), ctx.sleep('nap', '1d')])
  for (const handle of [
    (ctx) => Promise.race([request(), ctx.sleep('nap', '1d')]),
    (ctx) => decided(ctx).then(request),
    async (ctx) => {
      const nap = ctx.sleep('nap', '1d')
      await Promise.race([request(), nap])
      await nap
    },
  ]) {
    const { tags, last } = await attempts(handle, OPTIONS)
    assert.deepEqual(tags, ['fatal'])
    assert.match(last, /resumed the handler while `nap` was pending/)
  }
})

test('a report that is sent in the background does not resume the handler', async () => {
  async function handle(ctx) {
    const report = request().then((response) => response.status)
    await ctx.step('refund', () => report)
  }
  assert.deepEqual((await attempts(handle, OPTIONS)).tags, ['completed'])
})

test('the error shows the step that the resumed handler goes on to, which does not run', async () => {
  async function shipLate(ctx) {
    await request()
    await ctx.step('ship', () => {})
  }
  const { last, ctx } = await attempts((ctx) => Promise.all([shipLate(ctx), ctx.sleep('nap', '1d')]), OPTIONS)
  assert.match(last, /at shipLate /)
  assert.equal(ctx.steps.ship, undefined)
})

test("a step's work must not resume the handler", async () => {
  async function handle(ctx) {
    let begin
    const begun = new Promise((resolve) => (begin = resolve))
    await Promise.race([ctx.step('a', begin), begun])
  }
  assert.match((await attempts(handle, {})).last, /resumed the handler while `a` was pending/)
})

test('timers and I/O are free between steps, inside them, and when they are unreferenced', async () => {
  let leftOver
  async function handle(ctx, step) {
    const heartbeat = setInterval(async () => await request(), 1).unref()
    await delay(1)
    await Promise.all([step('a'), ctx.step('b', () => delay(10))])
    await request()
    clearTimeout(setTimeout(() => {}, 3_600_000))
    await ctx.step('pool', () => void (leftOver = setTimeout(() => {}, 3_600_000)))
    clearInterval(heartbeat)
    await setImmediate()
    await ctx.sleep('nap', '1d')
  }
  const { tags } = await attempts(handle, OPTIONS, OPTIONS)
  clearTimeout(leftOver)
  assert.deepEqual(tags, ['snooze', 'completed'])
})

test('ticks and microtasks belong to the turn that has queued them', async () => {
  async function branch(step) {
    await step('a')
    for (let round = 0; round < 5; round++) await new Promise((resolve) => queueMicrotask(() => process.nextTick(resolve)))
    await step('b')
  }
  const handle = (ctx, step) => Promise.race([branch(step), ctx.sleep('nap', '1d')])
  assert.deepEqual((await attempts(handle, {})).tags, ['completed'])
})

test('a wait may lose to a promise that is already settled', async () => {
  const handle = (ctx) => Promise.race([ctx.waitForSignal('cancel'), Promise.resolve('done')])
  assert.equal((await attempts(handle, {})).last, 'done')
})

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate, setTimeout } from 'node:timers/promises'
import { attempt, fake } from '../sdk/testing.js'

const DAY = 86_400_000

class Declined extends RangeError {
  code = 'card_declined'
}

/** Runs one attempt after the other, a day apart, with the options in `attempts`. Returns their outcomes and effects. */
async function attempts(handle, ...options) {
  const effects = []
  const outcomes = []
  let ctx
  for (const [day, each] of options.entries()) {
    ctx = fake({ after: ctx, startedAt: new Date(day * DAY), ...each })
    const step = (name, failures = 0) =>
      ctx.step(name, () => {
        effects.push(name)
        if (effects.filter((effect) => effect === name).length <= failures) throw new Declined(`${name} failed`)
      })
    outcomes.push(await attempt(() => handle(ctx, step), {}, ctx))
  }
  return { tags: outcomes.map(({ tag }) => tag), last: outcomes.at(-1).val, effects }
}

test('a caught failure is replayed with its class, message and fields', async () => {
  async function handle(ctx, step) {
    const error = await step('card', 1).catch((thrown) => step('invoice').then(() => thrown))
    await ctx.sleep('cool-off', '1d')
    return [error instanceof Declined, error instanceof RangeError, error instanceof TypeError, error.message, error.code]
  }
  const { last, effects } = await attempts(handle, {}, {})
  assert.deepEqual(last, [true, true, false, 'card failed', 'card_declined'])
  assert.deepEqual(effects, ['card', 'invoice'])
})

test('a catch that is followed by a failing step retries only that step', async () => {
  const handle = (_, step) => step('card', 1).catch(() => step('invoice', 1))
  const { tags, effects } = await attempts(handle, {}, {})
  assert.deepEqual([tags, effects], [['retry', 'completed'], ['card', 'invoice', 'invoice']])
})

test('a failure that ends the attempt is retried, after a clean-up, a sleep or as a cause', async () => {
  const cleanUp = (_, step) => step('card', 1).finally(() => step('release'))
  assert.deepEqual((await attempts(cleanUp, {}, {})).effects, ['card', 'release', 'card'])

  const rethrow = (wrap) => (ctx, step) =>
    step('card', 1).catch((error) => ctx.sleep('pause', '1d').then(() => Promise.reject(wrap(error))))
  for (const wrap of [(error) => error, (cause) => new Error('no payment', { cause })]) {
    const { tags, effects } = await attempts(rethrow(wrap), {}, {}, {})
    assert.deepEqual([tags, effects], [['snooze', 'retry', 'completed'], ['card', 'card']])
  }
})

test('all steps of a rejected Promise.all that failed are retried together', async () => {
  const handle = (_, step) => Promise.all([step('a', 1), step('b'), step('c', 1)]).finally(() => step('release'))
  const { tags, effects } = await attempts(handle, {}, {})
  assert.deepEqual([tags, effects.toSorted()], [['retry', 'completed'], ['a', 'a', 'b', 'c', 'c', 'release']])
})

test('a replayed failure that is not caught again is fatal instead of running the step', async () => {
  async function handle(ctx, step) {
    const original = new Error('no')
    const fallBack = (error) => (error === original ? step('invoice') : Promise.reject(error))
    await ctx.step('card', () => Promise.reject(original)).catch(fallBack)
    await ctx.sleep('cool-off', '1d')
  }
  const { tags, last } = await attempts(handle, {}, {})
  assert.deepEqual(tags, ['snooze', 'fatal'])
  assert.match(last, /went on to `invoice`.*--from card/)
})

test('a race keeps its winner when the losers end later', async () => {
  async function handle(ctx) {
    const names = ['approve', 'reject']
    const signals = names.map((name) => ctx.waitForSignal(name).then(() => name))
    const decision = await Promise.race([...signals, ctx.sleep('deadline', '2d').then(() => 'expired')])
    await ctx.sleep('cool-off', '3d')
    return decision
  }
  const late = { signals: { approve: 1 } }
  assert.equal((await attempts(handle, {}, { signals: { reject: 1 } }, late, {}, {})).last, 'reject')
  assert.equal((await attempts(handle, {}, {}, {}, late, {}, {})).last, 'expired')
})

test('steps are replayed in the order in which they ended', async () => {
  async function handle(ctx) {
    const later = async () => {
      for (let turns = 0; turns < 20; turns++) await setImmediate()
      return 'slow'
    }
    const winner = await Promise.race([ctx.step('slow', later), ctx.step('fast', () => 'fast')])
    await ctx.sleep('nap', '1d')
    return winner
  }
  assert.equal((await attempts(handle, {}, {})).last, 'fast')
})

test('a wait that the handler leaves behind without a race is fatal', async () => {
  const handle = (ctx, step) => void ctx.sleep('nap', '1d').then(() => step('remind'))
  assert.match((await attempts(handle, {})).last, /`nap` wasn't over when the handler returned/)
})

test('a replayed failure that leads to another step, a sleep or the end is fatal', async () => {
  for (const instead of [(_, step) => step('backup'), (ctx) => ctx.sleep('pause', '1d'), () => 'declined']) {
    async function handle(ctx, step) {
      const original = new Error('no')
      const fallBack = (error) => (error === original ? step('invoice') : instead(ctx, step))
      if ((await ctx.step('card', () => Promise.reject(original)).catch(fallBack)) === 'declined') return
      await ctx.sleep('cool-off', '1d')
    }
    // The third attempt is a manual retry.
    const { tags, last, effects } = await attempts(handle, {}, {}, {})
    assert.deepEqual([tags, effects], [['snooze', 'fatal', 'fatal'], ['invoice']])
    assert.match(last, /went on to `invoice`/)
  }
})

test('a race keeps its winner if it depends on a step that first ran inside another', async () => {
  async function handle(ctx, step) {
    let token
    const getToken = () => (token ??= step('token').then(() => 'token'))
    await ctx.step('outer', getToken)
    const slow = ctx.step('slow', () => setTimeout(100, 'slow'))
    const winner = await Promise.race([getToken().then(() => ctx.step('fast', () => 'fast')), slow])
    await step(`use ${winner}`)
    await ctx.sleep('cool-off', '1d')
  }
  const { effects } = await attempts(handle, {}, {})
  assert.equal(effects.filter((effect) => effect.startsWith('use')).length, 1)
})

test('a wait may lose to a promise that is not a step', async () => {
  const handle = (ctx) => Promise.race([ctx.waitForSignal('cancel'), Promise.resolve('done')])
  assert.equal((await attempts(handle, {})).last, 'done')
})

test('a race keeps its winner when a step before it is retried', async () => {
  const winners = []
  async function handle(ctx, step) {
    const card = step('card', 1).catch((error) => error)
    const racers = [ctx.step('slow', () => setTimeout(50, 'slow')), ctx.step('fast', () => 'fast')]
    winners.push(await Promise.race(racers))
    await Promise.all(racers)
    if ((await card) instanceof Error) throw await card
  }
  const { tags } = await attempts(handle, {}, {})
  assert.deepEqual([tags, winners], [['retry', 'completed'], ['fast', 'fast']])
})

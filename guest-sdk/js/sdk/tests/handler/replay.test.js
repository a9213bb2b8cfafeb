// A replay retraces its history, or fails before it runs a new step.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { attempts } from './attempts.js'

async function slowly(value) {
  for (let turns = 0; turns < 20; turns++) await setImmediate()
  return value
}

const order = (name) => async (ctx, step) => {
  await step(name)
  await ctx.sleep('cool-off', '1d')
  await step('ship')
}

test('a renamed step does not run, and the old code continues', async () => {
  const { tags, effects } = await attempts(order('charge'), {}, { handle: order('pay') }, {})
  assert.deepEqual([tags, effects], [['snooze', 'retry', 'completed'], ['charge', 'ship']])
})

test('a replay that returns early, or catches everything, does not complete', async () => {
  for (const handle of [() => 'paid', (_, step) => step('pay').catch(() => 'ignored')]) {
    const { tags, last } = await attempts(order('charge'), {}, { handle })
    assert.deepEqual(tags, ['snooze', 'retry'])
    assert.match(last, /left its history.*`charge`/)
  }
})

test('a patch applies only to jobs that have not gone past it', async () => {
  async function handle(ctx, step) {
    if (await ctx.patched('fraud')) await step('check')
    await order('charge')(ctx, step)
    return ctx.patched('fraud')
  }
  const old = await attempts(order('charge'), {}, { handle })
  assert.deepEqual([old.last, old.effects], [false, ['charge', 'ship']])
  const fresh = await attempts(handle, {}, {})
  assert.deepEqual([fresh.last, fresh.effects], [true, ['check', 'charge', 'ship']])
})

test('a patch that is not awaited is fatal before the next step', async () => {
  async function handle(ctx, step) {
    if (ctx.patched('fraud')) await step('check')
  }
  const { last, effects } = await attempts(handle, {})
  assert.match(last, /`fraud` wasn't awaited before step `check`/)
  assert.deepEqual(effects, [])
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
    const winner = await Promise.race([ctx.step('slow', () => slowly('slow')), ctx.step('fast', () => 'fast')])
    await ctx.sleep('nap', '1d')
    return winner
  }
  assert.equal((await attempts(handle, {}, {})).last, 'fast')
})

test('a race inside a step keeps its winner when that step is retried', async () => {
  const winners = []
  const handle = (ctx) =>
    ctx.step('outer', async (earlierTries) => {
      winners.push(await Promise.race([ctx.step('slow', () => slowly('slow')), ctx.step('fast', () => 'fast')]))
      if (earlierTries === 0) throw new Error('once more')
    })
  const { tags } = await attempts(handle, {}, {})
  assert.deepEqual([tags, winners], [['snooze', 'completed'], ['fast', 'fast']])
})

test('a replay need not reach the steps inside a finished step', async () => {
  async function handle(ctx, step) {
    await ctx.step('outer', () => step('inner'))
    await order('charge')(ctx, step)
  }
  assert.deepEqual((await attempts(handle, {}, {})).effects, ['inner', 'charge', 'ship'])
})

test('a step does not finish without the steps that an earlier try began inside it', async () => {
  let isDeployed = false
  async function work(ctx) {
    if (isDeployed) return
    isDeployed = true
    await ctx.step('inner', () => Promise.reject(new Error('try again')))
  }
  const options = { backoff: '1h', startedAt: new Date(0) }
  const { last } = await attempts((ctx) => ctx.step('outer', () => work(ctx)), options, {})
  assert.match(last, /finished `outer` without reaching `inner`/)
})

test('a wait can win against an endless series of steps', async () => {
  async function handle(ctx, step) {
    const series = async () => {
      for (let index = 0; ; index++) await step(`poll ${index}`)
    }
    return Promise.race([series(), ctx.waitForSignal('stop')])
  }
  assert.equal((await attempts(handle, { signals: { stop: 'stopped' } })).last, 'stopped')
})

import { setTimeout as delay } from 'node:timers/promises'

export const answer = 42

export function overlapping_steps({ servers, run }, ctx) {
  const meet = async () => (await fetch(`${servers.probe}/barrier/${run}/3`)).json()
  return Promise.all([0, 1, 2].map((i) => ctx.step(`meet:${i}`, meet)))
}

export async function enqueue_after_step(_, ctx) {
  const stored = Promise.withResolvers()
  await ctx.step('early', () => void stored.promise.then(() => ctx.enqueue('mail')))
  stored.resolve()
}

export async function unawaited_step(_, ctx) {
  return ctx.step('charge', () => ({ id: 1 })).id
}

export function step_as_condition(_, ctx) {
  return ctx.step('paid', () => false) ? 'ship' : 'wait'
}

export function steps_in_for_each(_, ctx) {
  const values = []
  ;[1, 2].forEach(async (n) => values.push(await ctx.step(`double:${n}`, () => n * 2)))
  return values
}

export function unawaited_sleep(_, ctx) {
  try {
    ctx.sleep('grace', '30d')
  } catch {}
}

/** If the sleep interrupted the request, the attempt would be snoozed. */
export async function sleep_waits_for_requests({ servers }, ctx) {
  const fail = () => {
    throw new Error('the request has ended')
  }
  await ctx.step('floating', () => void fetch(`${servers.probe}/download/1`).then(fail))
  await ctx.sleep('nap', '30d')
}

export async function sleep_with_heartbeat(_, ctx) {
  setInterval(() => {}, 5)
  await ctx.sleep('nap', '30d')
}

export async function sleep_with_unreferenced_heartbeat(_, ctx) {
  setInterval(async () => await null, 1).unref()
  await ctx.step('slow', () => delay(20))
  await ctx.sleep('nap', '30d')
}

export async function step_as_condition_in_async(_, ctx) {
  return ctx.step('paid', () => false) ? 'ship' : 'wait'
}

export async function failure_during_sleep({ servers }, ctx) {
  const charge = async () => {
    await fetch(`${servers.probe}/download/1`)
    throw new Error('the card was declined')
  }
  await Promise.all([ctx.step('charge', charge, { tries: 1 }), ctx.sleep('grace', '30d')])
}

export async function sleep_as_timeout(_, ctx) {
  return Promise.race([ctx.step('work', () => 'done'), ctx.sleep('limit', '1d').then(() => 'timed out')])
}

export function many_sleeps(_, ctx) {
  const remind = (_, i) => ctx.step(`mail:${i}`, () => delay(1)).then(() => ctx.sleep(`pause ${i}`, '1d'))
  return Promise.all(Array.from({ length: 30 }, remind))
}

export const response_as_value = ({ servers }, ctx) => ctx.step('get', () => fetch(`${servers.probe}/download/1`))

export async function failure_after_step({ servers }, ctx) {
  // A request that failed before the step was stored would be an ordinary error, and the step would run again.
  const stored = Promise.withResolvers()
  await ctx.step('notify', () => void stored.promise.then(() => fetch(servers.refused)))
  stored.resolve()
}

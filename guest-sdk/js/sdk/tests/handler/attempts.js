// Runs a handler through several attempts against the fake host.

import { attempt, fake } from '../../src/testing.js'

const DAY = 86_400_000

export class Declined extends RangeError {
  code = 'card_declined'
}

/**
 * Runs one attempt after the other, a day apart, with each of `options`. The option `handle` stands for a redeployment.
 * A handler gets its context, and `step(name, failures)`, whose first tries fail. `effects` names each try.
 */
export async function attempts(firstHandle, ...options) {
  const effects = []
  const outcomes = []
  let ctx
  for (const [day, { handle = firstHandle, ...each }] of options.entries()) {
    const current = fake({ after: ctx, startedAt: new Date(day * DAY), ...each })
    const step = (name, failures = 0) =>
      current.step(name, () => {
        effects.push(name)
        if (effects.filter((effect) => effect === name).length <= failures) throw new Declined(`${name} failed`)
      })
    outcomes.push(await attempt(() => handle(current, step), {}, current))
    ctx = current
  }
  return { tags: outcomes.map(({ tag }) => tag), last: outcomes.at(-1).val, effects, ctx }
}

/** Returns a function that runs at most `slots` tasks at once. Like p-limit 3, it starts each in another's context. */
export function limiter(slots) {
  const queue = []
  let free = slots
  async function run(task, resolve) {
    const result = (async () => task())()
    resolve(result)
    await result.catch(() => {})
    if (queue.length > 0) queue.shift()()
    else free++
  }
  return (task) =>
    new Promise((resolve) => {
      if (free === 0) return queue.push(() => run(task, resolve))
      free--
      run(task, resolve)
    })
}

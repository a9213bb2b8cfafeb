// Steps: what has finished in one attempt is not repeated by the next.

import { fatal, retry, snooze } from './answers.js'
import { milliseconds } from './duration.js'
import { decode, encode } from './utf8.js'

/** A step that could not begin or be stored. `kind` is that of `step-error` in wit/handler.wit, or `interrupted`. */
export class StepError extends Error {
  name = 'StepError'

  constructor(kind, message) {
    super(message)
    this.kind = kind
  }

  answer(text) {
    return this.kind === 'lease-lost' ? retry(text) : fatal(text)
  }
}

/** The steps of a context. `host` has `begin`, `finish` and `forget` of the contract. */
export function stepFunctions(host) {
  const begin = (name) => call(name, () => host.begin(name))

  // The step whose work is running, which owns the jobs that are enqueued.
  let current = null

  function within(name, act) {
    const outer = current
    current = name
    try {
      return act()
    } finally {
      current = outer
    }
  }

  function finish(name, act) {
    const value = within(name, act)
    if (typeof value?.then === 'function') throw new StepError('invalid', `step \`${name}\` returned a promise, but handlers must be synchronous`)
    // `undefined` has no JSON. What the first attempt sees is what later ones see.
    const stored = JSON.stringify(value) ?? 'null'
    call(name, () => host.finish(name, encode(stored)))
    return JSON.parse(stored)
  }

  function step(name, act) {
    const { value } = begin(name)
    return isStored(value) ? JSON.parse(decode(value)) : finish(name, act)
  }

  function stepOnce(name, act) {
    const { value, interrupted } = begin(name)
    if (isStored(value)) return JSON.parse(decode(value))
    if (interrupted > 0) {
      throw new StepError(
        'interrupted',
        `step \`${name}\` was interrupted in an earlier attempt, may have had its effects, and must not be repeated; ` +
          `if it had none, \`jobq retry ID --from ${name}\` runs it again`,
      )
    }
    return finish(name, act)
  }

  return {
    currentStep: () => current,
    step,
    stepOnce,
    stepN: (name, index, act) => step(`${name}:${index}`, act),
    forgetStep: (name) => void call(name, () => host.forget(name)),
    sleep(name, duration) {
      const left = step(name, () => Date.now() + milliseconds(duration)) - Date.now()
      if (left > 0) throw snooze(left)
    },
  }
}

const isStored = (value) => value !== null && value !== undefined

function call(name, act) {
  if (typeof name !== 'string') throw new StepError('invalid', `the name of a step is not a string: ${String(name)}`)
  try {
    return act()
  } catch (error) {
    const { tag, val } = error.payload ?? {}
    if (tag === undefined) throw error
    const why = {
      'too-large': `would store more than ${val} bytes`,
      'too-many': `is one too many: a job has at most ${val} steps`,
      duplicate: 'was begun twice in this attempt; give each its own name, in a loop with stepN',
      'lease-lost': 'was not stored, because this attempt no longer owns its job',
      invalid: `was refused: ${val}`,
    }[tag]
    throw new StepError(tag, `step \`${name}\` ${why}`)
  }
}

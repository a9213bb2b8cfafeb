// The steps that have failed in an attempt, and which of their errors ends it.
//
// The Node client links to this file, so it also runs in workers.

import { NOT_STORED, NOT_STORED_TEXT, readable, rebuild } from './rebuild.js'
import { snapshotJson } from './snapshot.js'
import { isTimerName } from './timer-names.js'

/** @typedef {{ message: string, details: string }} Failure */

/** The host drops details of more than this many bytes. */
const MAX_DETAILS = 8 << 10

/** The most characters of a message. */
const MAX_MESSAGE = 1000

/** A chain of causes may contain itself. */
const MAX_CAUSES = 20

/** The steps that have failed in one attempt. */
export class Failures {
  /** @type {{ name: string, error: unknown, isNested: boolean, caughtBy?: string }[]} */
  #steps = []
  /** The replayed failure that is the handler's latest outcome. @type {{ name: string, caughtBy: string } | undefined} */
  #latest
  /** The steps and waits that the handler has reached, and those that it has reached since `#latest`. */
  #reached = new Set()
  #reactions = new Set()

  /**
   * Records that a step has just failed, and returns what to store.
   * @param {string} name
   * @param {unknown} error
   * @param {boolean} isNested
   * @returns {Failure}
   */
  add(name, error, isNested) {
    this.#steps.push({ name, error, isNested })
    this.moveOn()
    const details = snapshotJson(error, MAX_DETAILS)
    return { message: messageOf(error, details).slice(0, MAX_MESSAGE).toWellFormed(), details }
  }

  /**
   * Records that a step has failed in an earlier attempt, and returns its error.
   * @param {string} name
   * @param {Failure & { caughtBy: string }} failure
   * @param {boolean} isNested
   */
  replay(name, failure, isNested) {
    const rebuilt = failure.details === '' ? NOT_STORED : rebuild(JSON.parse(failure.details), 'error')
    const error = rebuilt === NOT_STORED ? new Error(failure.message) : rebuilt
    this.#steps.push({ name, error, isNested, caughtBy: failure.caughtBy })
    this.#latest = isNested ? undefined : { name, caughtBy: failure.caughtBy }
    this.#reactions.clear()
    return error
  }

  /** Records that the handler has got another outcome, or is repeating a step. */
  moveOn() {
    this.#latest = undefined
  }

  /**
   * Records that the handler has called a step or a wait.
   * @param {string} name
   */
  reach(name) {
    this.#reached.add(name)
    this.#reactions.add(name)
  }

  /** Returns the step whose failure the handler has just got again, unless it has gone on as it did before. */
  handledDifferently() {
    return this.#latest !== undefined && this.wasLeftDifferently(this.#latest) ? this.#latest : undefined
  }

  /**
   * Like `handledDifferently`, for a step that is about to run. A retried step that the handler called before it got the
   * failure may have to end before the handler can go on.
   * @param {string} name
   * @param {number} interrupted
   */
  replacedBy(name, interrupted) {
    return interrupted === 0 || this.#reactions.has(name) ? this.handledDifferently() : undefined
  }

  /**
   * Whether the handler hasn't reached the step or wait with which it went on in an earlier attempt.
   * @param {{ caughtBy?: string }} step
   */
  wasLeftDifferently({ caughtBy }) {
    // A timer can be the first thing after a failure, and its name isn't the handler's.
    return caughtBy !== undefined && !this.#reached.has(caughtBy) && !isTimerName(caughtBy)
  }

  /** The steps that have failed so far. */
  names() {
    return this.#steps.map(({ name }) => name)
  }

  /**
   * Returns the steps that `error` is the failure of, itself or as a cause. A step's own cause isn't included unless it
   * ran inside another step, because the handler has moved past it.
   * @param {unknown} error
   */
  behind(error, depth = 0, isInsideStep = false) {
    const own = this.#steps.filter((step) => step.error === error)
    const found = own.filter((step) => step.isNested || (!isInsideStep && step === own.at(-1)))
    if (!(error instanceof Error) || depth === MAX_CAUSES) return found
    const fields = readable(error)
    const hasErrors = fields instanceof AggregateError && Array.isArray(fields.errors)
    const causes = hasErrors ? [...readable(fields.errors)] : []
    if ('cause' in fields) causes.push(fields.cause)
    for (const cause of causes) found.push(...this.behind(cause, depth + 1, isInsideStep || own.length > 0))
    return found
  }
}

/**
 * Explains that a replayed failure wasn't caught again. Running the step again could repeat what the handler did instead.
 * @param {{ name: string, caughtBy?: string }} step
 */
export const notCaughtAgain = ({ name, caughtBy }) =>
  `step \`${name}\` failed in an earlier attempt and the handler went on to \`${caughtBy}\`, but this time it didn't; ` +
  "decide by the error's class, message and plain fields, and not by the clock, or return the outcome from the step; " +
  `\`jobq retry ID --from ${name}\` runs the step again`

/**
 * A value that isn't an error is described by its snapshot, which has neither secrets nor cycles.
 * @param {unknown} error
 * @param {string} details
 */
function messageOf(error, details) {
  if (error instanceof Error) return `${readable(error).name}: ${error.message}`
  const value = rebuild(JSON.parse(details, markDropped), 'error')
  return JSON.stringify(value, stringifyBigInt) ?? 'undefined'
}

/** @type {(key: string, value: any) => unknown} */
function markDropped(_, value) {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value
  // JSON has no maps, and a map can't be rebuilt from pairs that were dropped.
  if (value.kind === 'map') return { ...value, kind: 'array' }
  return value.kind === undefined ? NOT_STORED_TEXT : value
}

/** @type {(key: string, value: unknown) => unknown} */
const stringifyBigInt = (_, value) => (typeof value === 'bigint' ? String(value) : value)

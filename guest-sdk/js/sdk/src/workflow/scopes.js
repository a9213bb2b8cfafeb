// The code that can call steps: the handler, and each try of a step.

import { Patch, Step } from './calls.js'

/** @import { Call } from './calls.js' */

export class Scope {
  /** The try that contains this one, or the handler. @type {Scope | undefined} */
  parent
  /** The name of the step, unless this is the handler. @type {string | undefined} */
  name
  /** All calls that this code has made. @type {Call[]} */
  calls = []
  /** The calls whose promise hasn't settled. @type {Set<Call>} */
  pending = new Set()
  /** Whether the function has returned or thrown. From then on, none of its steps begins, and it gets no outcome. */
  hasEnded = false
  /** Whether this code's latest outcome may have decided a race against a step, or ended a `Promise.all`. */
  mayHaveRaced = false

  /** @param {Call} call */
  add(call) {
    this.calls.push(call)
    this.pending.add(call)
  }

  /**
   * Whether this code or any around it has ended, so that no step inside it is retried.
   * @returns {boolean}
   */
  isEnding() {
    return this.hasEnded || (this.parent?.isEnding() ?? false)
  }

  /** Returns a step or wait that this code is waiting for, if there is one. */
  findPending() {
    if (this.hasEnded) return undefined
    for (const call of this.pending) {
      if (!(call instanceof Patch)) return call
    }
    return undefined
  }

  /** Returns a call whose promise this code has ignored, if there is one. */
  findUnawaited() {
    return this.calls.find((call) => !call.isAwaited)
  }

  /**
   * Called when this code gets the outcome of a step or a wait.
   * @param {boolean} isFailure
   */
  noteOutcome(isFailure) {
    this.mayHaveRaced = isFailure || this.pending.values().some((call) => call instanceof Step)
  }

  /** Returns a step that hasn't begun, and can't have lost a race. Only a function that nothing awaits has one. */
  findAbandoned() {
    // A limiter may start its next task just as the race ends.
    if (this.mayHaveRaced) return undefined
    return this.pending.values().find((call) => call instanceof Step && !call.currentTry && !call.isInBackoff)
  }

  /** Whether one of its steps has begun a try that can end without a backoff. */
  hasActiveStep() {
    for (const call of this.pending) {
      if (call instanceof Step && call.currentTry !== undefined && !call.currentTry.isBlocked()) return true
    }
    return false
  }
}

/** One run of a step's work. */
export class Try extends Scope {
  /** What the work has returned or thrown. @type {{ json: string } | { error: unknown } | undefined} */
  outcome
  /** Whether the outcome is final: it is stored or about to be, or the try was abandoned. */
  isClosed = false

  /** @param {Step} step */
  constructor(step) {
    super()
    this.step = step
    this.name = step.name
    this.parent = step.scope
  }

  /**
   * Whether the work is only waiting for the backoffs of steps inside it.
   * @returns {boolean}
   */
  isBlocked() {
    if (this.hasEnded || this.pending.size === 0) return false
    return [...this.pending].every((call) => call instanceof Step && (call.isInBackoff || call.currentTry?.isBlocked()))
  }

  /** Whether a replay will skip the work. */
  hasFinished() {
    return this.isClosed && this.outcome !== undefined && 'json' in this.outcome
  }
}

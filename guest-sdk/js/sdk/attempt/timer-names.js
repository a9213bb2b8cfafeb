// Names timers, so that a later attempt can recognise them.
//
// A timer is named after the latest step or wait that the handler has reached or got the outcome of, and numbered.
// Outcomes are replayed in order, so the name is stable if the timer directly follows an outcome.
//
// After work outside steps, the latest step may belong to a branch that is ahead in only some attempts. So if a timer is
// set just before a step, as most timeouts are, it is named after that step instead. The other name becomes an alias,
// in case something comes between the timer and the step in another attempt.
//
// Heartbeats and backoffs sleep a different number of times in each attempt. The timers of races are therefore numbered
// separately, so that a stored sleep isn't taken for a timeout.
//
// The Node client links to this file, so it also runs in workers.

/** The number of characters of a step's name that go into the name of a timer. */
const MAX_STEP_NAME = 24

/** @param {string} name */
export const isTimerName = (name) => name.startsWith('timer:')

/** @param {Iterable<string>} history */
export function hasTimeoutBeforeNextStep(history) {
  for (const name of history) {
    if (!isTimerName(name)) return false
    if (/^timer:before:|:timeout-\d+$/.test(name)) return true
  }
  return false
}

/** @param {string} timer */
const withoutNumber = (timer) => timer.slice(0, timer.lastIndexOf(':'))

export class TimerNames {
  #latestPrefix = 'timer'
  /** @type {Map<string, number>} */
  #counts = new Map()
  /** Whether a step has just been reached. This lasts until the microtasks that were queued by then have run. */
  #isStepNew = false
  /** The timers that have just been set, unless they directly follow a step. @type {Set<string>} */
  #newTimers = new Set()

  /** Returns the name of a timer that is being set. */
  add() {
    const name = this.#next(`${this.#latestPrefix}:`)
    if (!this.#isStepNew) {
      if (this.#newTimers.size === 0) queueMicrotask(() => this.#newTimers.clear())
      this.#newTimers.add(name)
    }
    return name
  }

  /**
   * Returns the name of a timer that turns out to take part in a race.
   * @param {string} timer the name that `add` has returned
   */
  asTimeout(timer) {
    // It directly follows a step, so no sleep can come first.
    if (!this.#newTimers.has(timer)) return timer
    // Once the timer's race has started, the next step belongs to another branch.
    this.#newTimers.delete(timer)
    return this.#next(`${withoutNumber(timer)}:timeout-`)
  }

  /**
   * Records that the handler has reached a step or a wait.
   * @param {string} step
   */
  reach(step) {
    this.followStep(step)
    if (!this.#isStepNew) queueMicrotask(() => (this.#isStepNew = false))
    this.#isStepNew = true
  }

  /**
   * Names the next timers after this step or wait.
   * @param {string} step
   */
  followStep(step) {
    this.#latestPrefix = `timer:${shorten(step)}`
  }

  /**
   * Names the next timers after the same step as this timer.
   * @param {string} timer
   */
  followTimer(timer) {
    this.#latestPrefix = withoutNumber(timer).replace('timer:before:', 'timer:')
  }

  /**
   * Returns the final name and the alias of a timer, given the first step or wait that follows it.
   * @param {string} timer the name that `add` has returned
   * @param {string} step
   */
  finalize(timer, step) {
    const before = this.#next(`timer:before:${shorten(step)}:`)
    return this.#newTimers.has(timer) ? { name: before, alias: timer } : { name: timer, alias: before }
  }

  /** @param {string} prefix */
  #next(prefix) {
    const count = (this.#counts.get(prefix) ?? 0) + 1
    this.#counts.set(prefix, count)
    return `${prefix}${count}`
  }
}

/**
 * Replaces the end of a long name with a hash, because such names often differ only in an id at their end.
 * @param {string} name
 */
function shorten(name) {
  const characters = [...name]
  if (characters.length <= MAX_STEP_NAME) return name
  return `${characters.slice(0, MAX_STEP_NAME).join('')}:${hash(name).toString(16)}`
}

/**
 * The 32-bit FNV-1a hash of the UTF-16 code units of `text`.
 * @param {string} text
 */
function hash(text) {
  let value = 0x811c9dc5
  for (let index = 0; index < text.length; index++) {
    value = Math.imul(value ^ text.charCodeAt(index), 0x01000193)
  }
  return value >>> 0
}

// The timers that the handler has set outside its steps, and that haven't fired.
//
// The Node client links to this file, so it also runs in workers.

import { onRace } from './races.js'
import { TimerNames } from './timer-names.js'

/**
 * A one-shot timer that the handler has set outside its steps.
 * @typedef {object} Timer
 * @property {() => boolean} isActive false once it is cleared, or no longer keeps the process alive
 * @property {() => boolean} isCleared
 * @property {() => number} remainingMs
 * @property {() => void} fire runs its callback now, and never again
 */

/** Each stored timer is one of the job's 1,000 steps. Beyond this many, sleeps are stored only if they race with a wait. */
export const MAX_TIMERS = 100

/** Beyond this many timers, backoff detection is skipped to keep setting and firing a timer cheap. */
const MAX_SEARCHED = 200

export class PendingTimer {
  /** Another name under which an earlier attempt may have stored it. @type {string | undefined} */
  alias
  /** The step or wait that directly follows it, and after which it is named. @type {string | undefined} */
  limitedStep
  isDue = false
  /** The argument of the race that the code which set it went on to start, if any. @type {unknown} */
  race
  /** Whether a shorter sleep was already pending when it was set. If so, later sleeps don't imply backoff. */
  followsHeartbeat = false
  /** Whether a wait ended while it was pending. */
  hasLostToWait = false
  /** When it was restarted, from `performance.now`. */
  restartedAt = -Infinity
  /** Clears the clock that stands in for it after a restart. @type {(() => void) | undefined} */
  clearRestart

  /**
   * @param {string} name
   * @param {Timer} timer
   */
  constructor(name, timer) {
    this.name = name
    this.timer = timer
    this.delayMs = timer.remainingMs()
  }

  get isRaced() {
    return this.race !== undefined
  }

  /** Once its own clock has run out, only the scheduler can fire it. */
  hasExpired() {
    return this.isDue || this.clearRestart !== undefined
  }

  isActive() {
    return this.hasExpired() ? !this.timer.isCleared() : this.timer.isActive()
  }

  remainingMs() {
    return this.isDue ? 0 : Math.max(this.timer.remainingMs(), this.restartedAt + this.delayMs - performance.now())
  }

  /**
   * Measured delays are inexact, so nearly equal ones count as equal.
   * @param {PendingTimer} other
   */
  isShorterThan(other) {
    return this.delayMs + 1 < 0.9 * other.delayMs
  }
}

export class Timers {
  names = new TimerNames()
  /** The expired timers, in order of expiry. @type {Set<PendingTimer>} */
  due = new Set()
  /** How many of the timers that have fired are stored, or are about to be. */
  stored = 0
  /** @type {Map<string, PendingTimer>} */
  #byName = new Map()
  #pruneAt = 64

  get size() {
    return this.#byName.size
  }

  all() {
    return [...this.#byName.values()]
  }

  /** @param {string} name */
  get(name) {
    return this.#byName.get(name)
  }

  /** @param {PendingTimer} entry */
  has(entry) {
    return this.#byName.has(entry.name)
  }

  /** @param {Timer} timer */
  add(timer) {
    if (this.size > this.#pruneAt) this.prune()
    const name = this.names.add()
    const entry = new PendingTimer(name, timer)
    entry.followsHeartbeat = this.enclosesBackoff(entry)
    onRace((promises) => this.#joinRace(entry, name, promises))
    this.#byName.set(name, entry)
    return entry
  }

  /**
   * @param {PendingTimer} entry
   * @param {string} firstName may have become its alias
   * @param {unknown} race
   */
  #joinRace(entry, firstName, race) {
    if (entry.isRaced || !this.has(entry)) return
    entry.race = race
    const name = this.names.asTimeout(firstName)
    if (entry.name === firstName) this.#rename(entry, name, entry.alias)
    else this.#rename(entry, entry.name, name)
  }

  /** @param {PendingTimer} entry */
  remove(entry) {
    entry.clearRestart?.()
    this.#byName.delete(entry.name)
    this.due.delete(entry)
  }

  /** Forgets the timers that were cleared. */
  prune() {
    for (const entry of this.#byName.values()) {
      if (!entry.isActive()) this.remove(entry)
    }
    this.#pruneAt = Math.max(64, 2 * this.size)
  }

  /**
   * Whether `limit` may be a timeout around work that is sleeping, such as a request between retries.
   * @param {PendingTimer} limit
   */
  enclosesBackoff(limit) {
    if (this.size > MAX_SEARCHED) return false
    const isSleep = (/** @type {PendingTimer} */ entry) => !entry.isRaced && entry.isActive()
    if (limit.isRaced) return this.all().some(isSleep)
    return !limit.followsHeartbeat && this.all().some((entry) => entry.isShorterThan(limit) && isSleep(entry))
  }

  /**
   * Gives the timers that were set since the previous step or wait their final names, starting with the latest.
   * @param {string} step
   */
  reach(step) {
    const entries = this.all().filter((entry) => entry.alias === undefined && entry.isActive())
    const names = entries.toReversed().map((entry) => ({ entry, ...this.names.finalize(entry.name, step) }))
    // This keeps the order. Of timers that are due together, the host picks the first.
    for (const { entry, name, alias } of names.toReversed()) {
      if (name !== entry.name) entry.limitedStep = step
      this.#rename(entry, name, alias)
    }
    this.names.reach(step)
  }

  /**
   * If the next stored outcome has the alias of a timer, makes that the timer's name.
   * @param {Set<string>} history
   */
  resolveAlias(history) {
    const [next] = history
    if (next === undefined) return
    const entry = this.all().find(({ name, alias }) => alias === next && !history.has(name))
    if (entry === undefined) return
    // Outside a race, a timeout shares its alias with sleeps. If its step has ended, the stored timer is likely one of them.
    if (!entry.isRaced && entry.limitedStep !== undefined && history.has(entry.limitedStep)) return
    this.#rename(entry, next, entry.name)
  }

  /**
   * @param {PendingTimer} entry
   * @param {string} name
   * @param {string | undefined} alias
   */
  #rename(entry, name, alias) {
    this.#byName.delete(entry.name)
    entry.name = name
    entry.alias = alias
    this.#byName.set(name, entry)
  }
}

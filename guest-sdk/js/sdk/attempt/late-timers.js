// Keeps a timer that has lost a race from winning it in a replay.
//
// A timer is stored if it fires while there is work that it could beat. If such a timer expires before its turn in a
// replay, the work outside steps is slower than it was, so the timer is held. It can't be held forever, because it may
// be the timeout of a request that hangs. If it has to fire, and the handler then misses a stored step, the attempt fails.
//
// The Node client links to this file, so it also runs in workers.

import { isTimerName } from './timer-names.js'
import { MAX_TIMERS } from './timers.js'

/** @import { PendingTimer, Timers } from './timers.js' */

/** The total time a replay may hold timers, in milliseconds. */
const MAX_HOLD_MS = 5000

export class LateTimers {
  heldMs = 0
  /** The stored step that was next when a held timer last had to fire. @type {string | undefined} */
  overdueStep
  #timers
  #hasUnseenWork

  /**
   * @param {Timers} timers
   * @param {boolean} hasUnseenWork whether a handler can be busy but appear idle
   */
  constructor(timers, hasUnseenWork) {
    this.#timers = timers
    this.#hasUnseenWork = hasUnseenWork
  }

  /**
   * A timer that beats work outside steps also beats the steps that this work would lead to.
   * @param {PendingTimer} entry
   * @param {boolean} isBusy
   */
  canBeatWork(entry, isBusy) {
    return isBusy || (entry.isRaced && this.#hasUnseenWork) || this.#timers.enclosesBackoff(entry)
  }

  /**
   * Whether a timer that is due before its turn may have lost to the next stored outcome.
   * @param {PendingTimer} entry
   * @param {boolean} isBusy
   */
  mayHaveLost(entry, isBusy) {
    // Beyond the limit, timers have fired without being stored.
    if (this.#timers.stored >= MAX_TIMERS) return entry.isRaced && isBusy
    return this.canBeatWork(entry, isBusy)
  }

  mayHold() {
    return this.heldMs < MAX_HOLD_MS
  }

  /**
   * Whether firing a held timer would leave a loser that could still reach `next`, and so hide the change of winner.
   * @param {PendingTimer} entry
   * @param {string} next the next stored outcome
   */
  couldWinUnnoticed(entry, next) {
    if (!entry.isRaced || isTimerName(next) || this.#timers.stored >= MAX_TIMERS) return false
    // The shorter of two timers is more likely a sleep at the start of a branch, such as that of a rate limiter.
    return !this.#timers.all().some((other) => other.race === entry.race && entry.isShorterThan(other))
  }

  /** Whether a timeout has expired around a backoff. A sleep at the start of a racing branch looks like a timeout too. */
  hasLateBackoff() {
    const raced = this.#timers.all().filter(({ isRaced }) => isRaced)
    return raced.length > 0 && raced.every((entry) => entry.isDue && this.#timers.enclosesBackoff(entry))
  }
}

/**
 * Returns the first name that isn't a timer's. Unlike a step or a wait, a timer may be needed in only some attempts.
 * @param {Iterable<string>} history
 */
export function nextStep(history) {
  for (const name of history) {
    if (!isTimerName(name)) return name
  }
  return undefined
}

/** @param {string} step */
export const missedStep = (step) =>
  `a timer expired before the handler had reached step \`${step}\`, which an earlier attempt reached in time; ` +
  'work outside steps is repeated in every attempt, so move the work that the timer limits into a step'

import { Watchdog } from './watchdog.js'

/** @import { Attempt } from './attempt.js' */
/** @import { Logger } from './worker.js' */

/** The longest time between two checks, in milliseconds. */
const TICK = 1000

/** The watchdog tolerates a blocked event loop at least this long, so that the orderly shutdown comes first. */
const MIN_SILENCE = 3 * TICK

/** The handlers that are running: sends their logs, cancels them at their timeout, and detects those that hang. */
export class RunningHandlers {
  #grace
  #onHung
  #watchdog
  /** @type {Set<Attempt>} */
  #attempts = new Set()
  /** Those that are only watched until their handler has unwound. @type {Set<Attempt>} */
  #suspended = new Set()
  /** @type {NodeJS.Timeout | undefined} */
  #timer
  #checkAt = Infinity
  #hasChanged = false
  #isClosed = false

  /**
   * @param {number} grace milliseconds that a handler may run past its deadline
   * @param {(attempt: Attempt) => void} onHung called after the attempt has been removed
   * @param {Logger} logger
   */
  constructor(grace, onHung, logger) {
    this.#grace = grace
    this.#onHung = onHung
    this.#watchdog = new Watchdog(logger)
  }

  get usedSlots() {
    return this.#attempts.size - this.#suspended.size
  }

  /** @param {Attempt[]} attempts whose handlers are about to start */
  add(attempts) {
    for (const attempt of attempts) this.#attempts.add(attempt)
    this.#arm()
  }

  /** @param {Attempt} attempt that was suspended */
  freeSlot(attempt) {
    if (this.#attempts.has(attempt)) this.#suspended.add(attempt)
  }

  /** @param {Attempt} attempt */
  delete(attempt) {
    this.#attempts.delete(attempt)
    this.#suspended.delete(attempt)
    if (!this.#hasChanged) process.nextTick(() => this.#arm())
    this.#hasChanged = true
  }

  close() {
    this.#isClosed = true
    clearTimeout(this.#timer)
    return this.#watchdog.stop()
  }

  #check() {
    const now = performance.now()
    for (const attempt of this.#attempts) {
      // What can't be sent now goes out with the next check, or before the report.
      attempt.flush()?.catch(() => {})
      if (now < attempt.deadline) continue
      if (!attempt.cancelled) {
        // The grace period starts with the signal, which is late if something else has blocked the event loop.
        attempt.deadline = now
        attempt.cancel('timed_out')
      } else if (now >= attempt.deadline + this.#grace) {
        this.delete(attempt)
        this.#onHung(attempt)
      }
    }
    this.#checkAt = Infinity
    this.#arm()
  }

  /** Schedules the next check, and tells the watchdog how long the event loop may be blocked. */
  #arm() {
    this.#hasChanged = false
    if (this.#isClosed) return
    const now = performance.now()
    let checkAt = this.#attempts.size > 0 ? now + TICK : Infinity
    let allowance = Infinity
    const labels = []
    for (const { cancelled, deadline, leaseMs, label } of this.#attempts) {
      checkAt = Math.min(checkAt, cancelled && deadline <= now ? deadline + this.#grace : deadline)
      // A blocked event loop can't renew the lease.
      allowance = Math.min(allowance, Math.min(deadline - now, leaseMs) + this.#grace)
      labels.push(label)
    }
    this.#watchdog.beat(Math.max(allowance, MIN_SILENCE), labels.join(', '))
    if (checkAt >= this.#checkAt) return
    clearTimeout(this.#timer)
    this.#checkAt = checkAt
    this.#timer = setTimeout(() => this.#check(), Math.max(1, checkAt - now))
  }
}

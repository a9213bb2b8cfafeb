// Makes `AbortSignal.timeout` as durable as `setTimeout`, so that it can end a wait.
//
// Most such signals belong to a request that ends long before they fire. A signal therefore counts as a timer only
// while code outside steps listens to it, directly or through `AbortSignal.any`.
//
// The Node client links to this file, so it also runs in workers.

import { getEventListeners } from 'node:events'

/** @import { Timer } from './timers.js' */

/**
 * Takes over a timer of the running handler, and returns what to call when it expires.
 * @typedef {(timer: Timer) => (() => void) | undefined} AddTimer
 */

/** The timeouts that abort each signal. @type {WeakMap<AbortSignal, AbortTimeout[]>} */
const timeoutsOf = new WeakMap()

/**
 * Wraps `AbortSignal.timeout` and `AbortSignal.any`. Call this once.
 * @param {() => boolean} isInHandler whether the running code belongs to a handler, and not to one of its steps
 * @param {AddTimer} addTimer
 */
export function watchAbortTimeouts(isInHandler, addTimer) {
  const { any, timeout } = AbortSignal
  // Some implementations of `any` listen to their sources.
  let isCombining = false

  /**
   * @param {AbortSignal} signal
   * @param {AbortTimeout[]} timeouts
   */
  function watchListeners(signal, timeouts) {
    timeoutsOf.set(signal, timeouts)
    signal.addEventListener = (/** @type {any[]} */ ...args) => {
      Reflect.apply(AbortSignal.prototype.addEventListener, signal, args)
      if (isCombining || !isInHandler()) return
      for (const each of timeouts) each.addListener(signal, args[1], addTimer)
    }
    return signal
  }

  AbortSignal.timeout = (ms) => {
    const clock = timeout.call(AbortSignal, ms)
    if (!isInHandler()) return clock
    const durable = new AbortTimeout(clock, ms)
    return watchListeners(durable.signal, [durable])
  }

  AbortSignal.any = (signals) => {
    const sources = [...signals]
    const timeouts = sources.flatMap((source) => timeoutsOf.get(source) ?? [])
    isCombining = true
    try {
      const combined = any.call(AbortSignal, sources)
      return timeouts.length === 0 ? combined : watchListeners(combined, timeouts)
    } finally {
      isCombining = false
    }
  }
}

/** @implements {Timer} */
class AbortTimeout {
  #controller = new AbortController()
  #due
  /** The listeners that were added outside steps. @type {{ signal: AbortSignal, listener: Function }[]} */
  #listeners = []
  /** @type {(() => void) | undefined} */
  #expire
  signal = this.#controller.signal

  /**
   * @param {AbortSignal} clock fires after `ms`
   * @param {number} ms
   */
  constructor(clock, ms) {
    this.#due = performance.now() + ms
    clock.addEventListener('abort', () => (this.#expire !== undefined && this.isActive() ? this.#expire() : this.fire()))
  }

  /**
   * @param {AbortSignal} signal
   * @param {Function} listener
   * @param {AddTimer} addTimer
   */
  addListener(signal, listener, addTimer) {
    const wasActive = this.isActive()
    if (!wasActive) this.#listeners = []
    this.#listeners.push({ signal, listener })
    // The scheduler forgets a timer once it is inactive.
    if (!wasActive) this.#expire = addTimer(this)
  }

  isActive() {
    return this.#listeners.some(({ signal, listener }) => !signal.aborted && getEventListeners(signal, 'abort').includes(listener))
  }

  isCleared() {
    return this.signal.aborted
  }

  remainingMs() {
    return Math.max(0, this.#due - performance.now())
  }

  fire() {
    this.#controller.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError'))
  }
}

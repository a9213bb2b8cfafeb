import { AsyncResource } from 'node:async_hooks'

/** Calls wait for a batch only while this many batches are in flight. */
const MAX_IN_FLIGHT = 4

const MAX_ITEMS = 1000

/** In UTF-16 code units, so that a batch stays below the 1 MB that proxies allow by default. */
const MAX_BATCH_LENGTH = 256 * 1024
const MAX_ITEM_LENGTH = 32 * 1024

/** A batch has one deadline, so its calls must have been made within this many milliseconds of each other. */
const MAX_SPREAD = 1000

/**
 * @template Result
 * @typedef {object} Call
 * @property {string} json
 * @property {number} time when it was made, in terms of `performance.now()`
 * @property {AbortSignal} [signal] if it has been aborted, the caller is no longer waiting
 * @property {(result: Result | Promise<Result>) => void} resolve
 * @property {(error: unknown) => void} reject
 */

/**
 * Combines concurrent calls into batches, without a timer: a batch has the calls that were made in the same tick, or
 * while earlier batches were in flight.
 * @template Result
 */
export class Batcher {
  #send
  /** @type {Call<Result>[]} */
  #waiting = []
  #inFlight = 0
  /** A batch serves many callers, so a worker must not treat it as I/O of the handler that happened to start it. */
  #scope = new AsyncResource('JobqBatcher')

  /** @param {(calls: Call<Result>[]) => Promise<void>} send settles each call, or throws to reject them all */
  constructor(send) {
    this.#send = send
  }

  /**
   * Whether an item is small enough to be batched.
   * @param {string} json
   */
  accepts(json) {
    return json.length <= MAX_ITEM_LENGTH
  }

  /**
   * @param {string} json
   * @param {AbortSignal} [signal] rejects this call, and withdraws it unless it has been sent
   * @returns {Promise<Result>}
   */
  add(json, signal) {
    /** @type {() => void} */
    let onAbort
    const result = new Promise((resolve, reject) => {
      signal?.throwIfAborted()
      signal?.addEventListener('abort', (onAbort = () => reject(signal.reason)))
      const count = this.#waiting.push({ json, time: performance.now(), signal, resolve, reject })
      if (count === 1) this.#scope.runInAsyncScope(() => process.nextTick(() => this.#flush()))
    })
    return signal ? result.finally(() => signal.removeEventListener('abort', onAbort)) : result
  }

  #flush() {
    while (this.#waiting.length > 0 && this.#inFlight < MAX_IN_FLIGHT) {
      const calls = this.#waiting.splice(0, batchSize(this.#waiting)).filter(({ signal }) => !signal?.aborted)
      if (calls.length > 0) this.#dispatch(calls)
    }
  }

  /** @param {Call<Result>[]} calls */
  async #dispatch(calls) {
    this.#inFlight++
    try {
      await this.#send(calls)
    } catch (error) {
      for (const call of calls) call.reject(error)
    }
    this.#inFlight--
    this.#flush()
  }
}

/**
 * How many of the first calls fit into one batch.
 * @param {Pick<Call<unknown>, 'json' | 'time'>[]} calls
 */
function batchSize(calls) {
  let length = 0
  const end = calls.findIndex(({ json, time }, index) => {
    length += json.length
    return index === MAX_ITEMS || length > MAX_BATCH_LENGTH || time - calls[0].time > MAX_SPREAD
  })
  return end === -1 ? calls.length : end
}

import inspector from 'node:inspector'
import { Worker as Thread } from 'node:worker_threads'

/** @import { Logger } from './worker.js' */

/**
 * The memory that the watchdog shares with its thread.
 * @typedef {object} Shared
 * @property {Int32Array} state the number of heartbeats, the allowed silence in milliseconds, and the length of `jobs`
 * @property {Uint8Array} jobs text that names the running jobs
 */

const MAX_INT32 = 2 ** 31 - 1

/** A thread that kills the process if the event loop stays blocked, which no timer could detect. */
export class Watchdog {
  #thread
  #encoder = new TextEncoder()
  /** @type {Shared} */
  #shared = { state: new Int32Array(new SharedArrayBuffer(12)), jobs: new Uint8Array(new SharedArrayBuffer(16_384)) }

  /** @param {Logger} logger */
  constructor(logger) {
    this.beat(Infinity, '')
    // Preloaded modules, such as tracing agents, have no business in this thread.
    const options = { workerData: this.#shared, execArgv: [], env: {} }
    /** @param {unknown} error */
    const warn = (error) => logger.warn(`a handler that blocks the event loop won't be detected: ${error}`)
    try {
      this.#thread = new Thread(new URL('watchdog-thread.js', import.meta.url), options).on('error', warn)
      this.#thread.unref()
    } catch (error) {
      warn(error)
    }
  }

  /**
   * Shows that the event loop is running.
   * @param {number} allowance milliseconds without another beat after which the process is killed
   * @param {string} jobs names the running jobs in the last message
   */
  beat(allowance, jobs) {
    const { state } = this.#shared
    // A breakpoint blocks the event loop too.
    Atomics.store(state, 1, inspector.url() ? MAX_INT32 : Math.min(allowance, MAX_INT32))
    Atomics.store(state, 2, this.#encoder.encodeInto(jobs, this.#shared.jobs).written)
    Atomics.add(state, 0, 1)
  }

  async stop() {
    await this.#thread?.terminate()
  }
}

import { isTransient } from './client.js'

/** @import { Attempt } from './attempt.js' */
/** @import { Client } from './client.js' */

/** The most leases of a renewal. */
const MAX_RENEWED = 1000

/** The most milliseconds between two looks. */
const TICK = 1000

/** The attempts that run: renews their leases, and sends what their handlers have logged. */
export class Leases {
  #client
  #logger
  /** @type {Map<string, Attempt>} */
  #attempts = new Map()
  #renewAt = Number.POSITIVE_INFINITY
  #lookAt = Number.POSITIVE_INFINITY
  /** @type {NodeJS.Timeout | undefined} */
  #timer

  /**
   * @param {Client} client
   * @param {Pick<Console, 'warn'>} logger
   */
  constructor(client, logger) {
    this.#client = client
    this.#logger = logger
  }

  get size() {
    return this.#attempts.size
  }

  held() {
    return [...this.#attempts.values()]
  }

  /** @param {Attempt} attempt */
  add(attempt) {
    this.#attempts.set(attempt.lease, attempt)
    this.#renewAt = Math.min(this.#renewAt, performance.now() + attempt.renewWithin)
    this.#lookBy(performance.now() + TICK)
  }

  /** @param {Attempt} attempt */
  delete(attempt) {
    this.#attempts.delete(attempt.lease)
  }

  /** @param {number} latest */
  #lookBy(latest) {
    const time = Math.min(latest, this.#renewAt)
    if (time >= this.#lookAt) return
    clearTimeout(this.#timer)
    this.#lookAt = time
    this.#timer = setTimeout(() => this.#tick(), time - performance.now())
  }

  async #tick() {
    for (const attempt of this.held()) {
      if (performance.now() >= attempt.deadline) attempt.job.cancel('timed_out')
      // What can't be sent now is sent with the next look, or with the report.
      attempt.sendUpdates().catch(() => {})
    }
    await this.#renew()
    this.#lookAt = Number.POSITIVE_INFINITY
    if (this.size > 0) this.#lookBy(performance.now() + TICK)
  }

  async #renew() {
    if (performance.now() < this.#renewAt) return
    const attempts = this.held().filter((attempt) => !attempt.job.signal.aborted)
    const period = Math.min(...attempts.map((attempt) => attempt.renewWithin))
    this.#renewAt = performance.now() + period
    try {
      for (let start = 0; start < attempts.length; start += MAX_RENEWED) {
        const leases = attempts.slice(start, start + MAX_RENEWED).map((attempt) => attempt.lease)
        const timeout = Math.max(TICK, period)
        const response = await this.#client.request('POST', '/v1/work/renew', { body: { leases }, timeout, repeat: false })
        for (const { lease, reason } of response.ended) this.#attempts.get(lease)?.job.cancel(reason)
      }
    } catch (error) {
      this.#logger.warn(`leases can't be renewed, trying again: ${error}`)
      this.#renewAt = performance.now() + Math.min(TICK, period)
    }
  }
}

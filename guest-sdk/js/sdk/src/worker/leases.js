/** @import { Api } from '../client/http/api.js' */
/** @import { Attempt } from './attempt.js' */
/** @import { Logger } from './worker.js' */

/** The most leases of one renewal. */
const MAX_RENEWED = 1000

/** Milliseconds until a failed renewal is repeated, and the shortest timeout of one. */
const RETRY_DELAY = 1000

/** Renews the leases of attempts, and cancels those whose lease has ended. */
export class Leases {
  #api
  #transport
  #logger
  /** @type {Map<string, Attempt>} */
  #attempts = new Map()
  /** Set while a renewal is scheduled or in flight. @type {NodeJS.Timeout | undefined} */
  #timer

  /**
   * @param {Api} api
   * @param {Logger} logger
   */
  constructor(api, logger) {
    this.#api = api
    this.#transport = api.newTransport()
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
    if (!this.#timer) this.#renewIn(attempt.leaseMs / 3)
  }

  /** @param {Attempt} attempt */
  delete(attempt) {
    this.#attempts.delete(attempt.lease)
  }

  /** @param {number} delay */
  #renewIn(delay) {
    this.#timer = setTimeout(() => this.#renew(), delay).unref()
  }

  async #renew() {
    const attempts = this.held().filter((attempt) => !attempt.cancelled)
    if (attempts.length === 0) return void (this.#timer = undefined)
    const started = performance.now()
    let period = attempts.reduce((period, { leaseMs }) => Math.min(period, leaseMs / 3), Infinity)
    try {
      for (let start = 0; start < attempts.length; start += MAX_RENEWED) {
        const body = JSON.stringify({ leases: attempts.slice(start, start + MAX_RENEWED).map(({ lease }) => lease) })
        const request = { path: '/v1/work/renew', body, isExpected, transport: this.#transport }
        const { ended } = await this.#api.send(request, Math.max(RETRY_DELAY, period))
        for (const { lease, reason } of ended) this.#attempts.get(lease)?.cancel(reason)
      }
    } catch (error) {
      this.#logger.warn(`renewing leases failed, retrying: ${error}`)
      period = Math.min(RETRY_DELAY, period)
    }
    this.#renewIn(Math.max(0, started + period - performance.now()))
  }
}

/** @param {any} body */
const isExpected = (body) => Array.isArray(body?.ended)

import { setTimeout as sleep } from 'node:timers/promises'

import { ApiError } from '../errors.js'
import { MAX_WAIT } from '../client/http/api.js'

/** @import { Api } from '../client/http/api.js' */
/** @import { Logger } from './worker.js' */

/** The most jobs of one claim. */
const MAX_CLAIMED = 100

/** Milliseconds until types that the daemon has refused are tried again. */
const REFUSED_RETRY_DELAY = 5000

/** How long a claim may take beyond its wait, and how long an abandoned one may still deliver jobs, in milliseconds. */
const RESPONSE_TIMEOUT = 10_000
const FINAL_RESPONSE_TIMEOUT = 2000

/** Claims jobs, and leaves out the types that the daemon refuses. */
export class Claims {
  #api
  #transport
  #worker
  #logger
  /** The types that are left out until `#retryAt`. @type {Set<string>} */
  #refused = new Set()
  #retryAt = 0
  /** The refused types that have been logged. @type {Set<string>} */
  #logged = new Set()
  #hasBeenAccepted = false

  /**
   * @param {Api} api
   * @param {string} worker its name
   * @param {Logger} logger
   */
  constructor(api, worker, logger) {
    this.#api = api
    this.#transport = api.newTransport()
    this.#worker = worker
    this.#logger = logger
  }

  /**
   * Waits for up to `limit` jobs, but may return none. Throws if the daemon refuses all types from the start.
   * @param {string[]} allTypes
   * @param {number} limit
   * @param {AbortSignal} signal
   * @returns {Promise<any[]>}
   */
  async next(allTypes, limit, signal) {
    if (performance.now() >= this.#retryAt) this.#refused.clear()
    const types = allTypes.filter((type) => !this.#refused.has(type))
    const untilRetry = Math.max(0, Math.ceil(this.#retryAt - performance.now()))
    if (types.length === 0) return sleep(untilRetry, [], { signal })
    // A claim that may be refused doesn't wait, so that the worker learns at once when it is accepted.
    const isProbe = !this.#hasBeenAccepted || types.some((type) => this.#logged.has(type))
    const wait = isProbe ? 0 : this.#refused.size > 0 ? untilRetry : MAX_WAIT
    try {
      const jobs = await this.#poll({ types, max: Math.min(limit, MAX_CLAIMED), worker: this.#worker }, wait, signal)
      this.#hasBeenAccepted = true
      for (const type of types) if (this.#logged.delete(type)) this.#logger.info(`${this.#worker} now claims ${type}`)
      return jobs
    } catch (error) {
      const refused = error instanceof ApiError ? types.filter((type) => error.types.includes(type)) : []
      if (refused.length === 0 || (refused.length === types.length && !this.#hasBeenAccepted)) throw error
      this.#refuse(refused, /** @type {ApiError} */ (error))
      return []
    }
  }

  /**
   * @param {string[]} types
   * @param {ApiError} error
   */
  #refuse(types, error) {
    const news = types.filter((type) => !this.#logged.has(type))
    if (news.length > 0) {
      this.#logger.error(`${this.#worker} can't claim ${news.join(', ')} for now: ${error.message}`)
    }
    for (const type of types) {
      this.#refused.add(type)
      this.#logged.add(type)
    }
    this.#retryAt = performance.now() + REFUSED_RETRY_DELAY
  }

  /**
   * @param {object} claim
   * @param {number} wait
   * @param {AbortSignal} signal
   */
  async #poll(claim, wait, signal) {
    const transport = this.#transport
    // Closing the connection outright could lose jobs that are already on their way.
    const abandon = () => {
      transport.halfClose()
      setTimeout(() => transport.destroy(), FINAL_RESPONSE_TIMEOUT).unref()
    }
    signal.addEventListener('abort', abandon)
    try {
      const request = { path: `/v1/work/claim?wait=${wait}ms`, body: JSON.stringify(claim), isExpected, transport }
      return (await this.#api.send(request, wait + RESPONSE_TIMEOUT)).jobs
    } finally {
      signal.removeEventListener('abort', abandon)
    }
  }
}

/** @param {any} body */
const isExpected = (body) => Array.isArray(body?.jobs) && body.jobs.every(isClaimed)

/** @param {any} job */
const isClaimed = (job) => typeof job?.lease === 'string'

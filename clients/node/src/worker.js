import { hostname } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'

import { Attempt, failed } from './attempt.js'
import { pauses } from './backoff.js'
import { isTransient, MAX_WAIT } from './client.js'
import { milliseconds } from './duration.js'
import { LeaseLost } from './errors.js'
import { Leases } from './leases.js'

/** @import { Report } from './attempt.js' */
/** @import { Client } from './client.js' */
/** @import { Duration } from './duration.js' */
/** @import { RunningJob } from './running-job.js' */

/** The most jobs of a claim. */
const MAX_CLAIMED = 100

/** Milliseconds until a job runs again that a worker gave back. */
const REQUEUE_DELAY = 100

const SIGNALS = /** @type {const} */ (['SIGTERM', 'SIGINT'])

/**
 * Claims jobs and runs up to `concurrency` at once.
 *
 * SIGTERM or SIGINT stops it: jobs that run get `grace` to finish, then they are given back and run again later. A second
 * signal ends the grace.
 */
export class Worker {
  #client
  #concurrency
  #grace
  #logger
  /** @type {Map<string, (job: RunningJob) => unknown>} */
  #handlers = new Map()
  #leases
  #stopping = new AbortController()
  #graceOver = new AbortController()
  /** Called when an attempt has ended. */
  #onFree = () => {}

  /**
   * @param {Client} client
   * @param {object} [options]
   * @param {number} [options.concurrency] default: 8
   * @param {string} [options.name] for people; default: host and process
   * @param {Duration} [options.grace] default: 30 s
   * @param {Pick<Console, 'info' | 'warn' | 'error'>} [options.logger] default: `console`
   */
  constructor(client, { concurrency = 8, name, grace = '30s', logger = console } = {}) {
    if (!(concurrency >= 1)) throw new TypeError(`concurrency is ${concurrency}: expected at least 1`)
    this.name = name ?? `${hostname()}-${process.pid}`
    this.#client = client
    this.#concurrency = concurrency
    this.#grace = milliseconds(grace)
    this.#logger = logger
    this.#leases = new Leases(client, logger)
  }

  /**
   * Sets the function that runs the jobs of a type. What it returns is the result, as JSON.
   * @template [Payload=any]
   * @param {string} type
   * @param {(job: RunningJob<Payload>) => unknown} handler
   */
  handle(type, handler) {
    this.#handlers.set(type, handler)
    return this
  }

  /**
   * Works until it is stopped. A worker runs once. A handler that ignores `job.signal` can keep the process alive after
   * that; `process.exit()` ends it.
   */
  async run() {
    if (this.#handlers.size === 0) throw new TypeError('the worker has no handlers: call `worker.handle(TYPE, …)`')
    const stop = () => this.stop()
    for (const signal of SIGNALS) process.on(signal, stop)
    this.#logger.info(`${this.name} works on ${[...this.#handlers.keys()].join(', ')}`)
    try {
      await this.#claim()
    } finally {
      this.#stopping.abort()
      await this.#finish()
      for (const signal of SIGNALS) process.off(signal, stop)
    }
  }

  /** Stops the worker as a signal does. */
  stop() {
    if (this.#stopping.signal.aborted) {
      this.#graceOver.abort()
    } else {
      this.#logger.info(`${this.name} is stopping`)
      this.#stopping.abort()
    }
  }

  /** Claims as many jobs as there are free slots, as soon as there is one. */
  async #claim() {
    const { signal } = this.#stopping
    let delays = pauses(5000)
    while (!signal.aborted) {
      const slots = Math.min(this.#concurrency - this.#leases.size, MAX_CLAIMED)
      try {
        if (slots === 0) await this.#free(signal)
        else for (const job of await this.#poll(slots, signal)) this.#work(new Attempt(this.#client, job))
        delays = pauses(5000)
      } catch (error) {
        if (signal.aborted) return
        if (!isTransient(error)) throw error
        this.#logger.warn(`no jobs can be claimed, trying again: ${error.message}`)
        await sleep(delays.next().value, undefined, { signal }).catch(() => {})
      }
    }
  }

  /**
   * @param {number} slots
   * @param {AbortSignal} signal
   */
  async #poll(slots, signal) {
    const body = { types: [...this.#handlers.keys()], max: slots, worker: this.name }
    const options = { body, timeout: MAX_WAIT + 10_000, repeat: false, signal }
    return (await this.#client.request('POST', `/v1/work/claim?wait=${MAX_WAIT}ms`, options)).jobs
  }

  /**
   * Waits until an attempt has ended.
   * @param {AbortSignal} signal
   */
  #free(signal) {
    return new Promise((resolve, reject) => {
      const abort = () => reject(signal.reason)
      signal.addEventListener('abort', abort, { once: true })
      this.#onFree = () => {
        signal.removeEventListener('abort', abort)
        resolve(undefined)
      }
    })
  }

  /** @param {Attempt} attempt */
  async #work(attempt) {
    const { job } = attempt
    this.#leases.add(attempt)
    const report = await attempt.run(this.#handlers.get(job.type))
    if (job.signal.aborted) {
      this.#logger.info(`job ${job.id} of type ${job.type} has ended: ${job.signal.reason.reason}`)
    } else {
      if (report.action === 'fail') this.#logger.warn(`job ${job.id} of type ${job.type} has failed: ${report.body.error}`)
      attempt.deadline = Number.POSITIVE_INFINITY
      await this.#report(attempt, report)
    }
    this.#leases.delete(attempt)
    this.#onFree()
  }

  /**
   * Repeats the report until the daemon has responded. The lease is renewed meanwhile.
   * @param {Attempt} attempt
   * @param {Report} report
   */
  async #report(attempt, report) {
    const { job } = attempt
    for (const pause of pauses(2000)) {
      try {
        await attempt.sendUpdates()
        return await attempt.send(report.action, report.body)
      } catch (error) {
        const message = error instanceof Error ? error.message : String(error)
        if (error instanceof LeaseLost) return this.#logger.warn(`job ${job.id}: ${message}`)
        if (isTransient(error)) {
          this.#logger.warn(`the end of job ${job.id} can't be reported, trying again: ${message}`)
        } else {
          this.#logger.error(`the end of job ${job.id} was refused: ${message}`)
          if (report.action !== 'complete') return
          // The result is too long or can't be JSON. Another attempt would return the same.
          report = failed(`the result was refused: ${message}`, { retry: false })
        }
      }
      await sleep(pause)
      // Given back at the end of the grace.
      if (job.signal.aborted) return
    }
  }

  /** Lets the jobs that run finish, and gives back those that don't. */
  async #finish() {
    const { signal } = this.#graceOver
    const timer = setTimeout(() => this.#graceOver.abort(), this.#grace)
    while (this.#leases.size > 0 && !signal.aborted) await this.#free(signal).catch(() => {})
    clearTimeout(timer)
    await Promise.all(this.#leases.held().map((attempt) => this.#requeue(attempt)))
  }

  /** @param {Attempt} attempt */
  async #requeue(attempt) {
    const { job } = attempt
    this.#logger.warn(`job ${job.id} of type ${job.type} hasn't finished: it runs again later`)
    const requeued = attempt.send('snooze', { for_ms: REQUEUE_DELAY }, { repeat: true })
    await requeued.catch((error) => this.#logger.warn(`job ${job.id}: ${error}`))
    // Not before: what its handler returns now is no result.
    job.cancel('stopping')
    this.#leases.delete(attempt)
  }
}

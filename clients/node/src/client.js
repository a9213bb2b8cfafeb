import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'

import { pauses } from './backoff.js'
import { Connections } from './connection.js'
import { milliseconds } from './duration.js'
import { apiError, ConnectionFailed, JobFailed, Unavailable, WaitTimeout } from './errors.js'
import { jobOf } from './job.js'
import { fieldsOf } from './new-job.js'

/** @import { Duration } from './duration.js' */
/** @import { Job } from './job.js' */
/** @import { JobOptions, NewJob } from './new-job.js' */

/**
 * What became of a job that was enqueued.
 * @typedef {object} Enqueued
 * @property {string} id if another job holds the key, the id of that one
 * @property {boolean} added
 * @property {boolean} replaced whether the job that holds the key has the new payload and time
 */

/**
 * @typedef {object} RequestOptions
 * @property {unknown} [body] sent as JSON
 * @property {Record<string, string>} [headers]
 * @property {number} [timeout] in milliseconds, for all repetitions together
 * @property {boolean} [repeat] whether it may be sent more than once if the response doesn't arrive; default `true`
 * @property {AbortSignal} [signal] ends the wait for a response; one that is on its way still arrives
 */

/** A request that waits for something returns at the latest after this many milliseconds. */
export const MAX_WAIT = 30_000

/**
 * Talks to a daemon. If it can't be reached, for example because it restarts, a request is repeated until `timeout` is
 * over. Jobs are never enqueued twice by that.
 */
export class Client {
  /** @type {Record<string, string>} */
  #headers
  #timeout
  #connections

  /**
   * @param {object} [options]
   * @param {string} [options.url] of the daemon; default: `JOBQ_URL`, or else http://127.0.0.1:7440
   * @param {string} [options.token] default: `JOBQ_TOKEN`
   * @param {Duration} [options.timeout] of a request; default: 10 s
   */
  constructor({ url, token, timeout = '10s' } = {}) {
    this.url = url ?? process.env.JOBQ_URL ?? 'http://127.0.0.1:7440'
    this.#connections = new Connections(this.url)
    this.#timeout = milliseconds(timeout)
    token ??= process.env.JOBQ_TOKEN
    this.#headers = token ? { Authorization: `Bearer ${token}` } : {}
  }

  /**
   * Adds a job. Pass an `idempotencyKey` if your program may repeat the call, even after a crash: the second one adds
   * nothing. `force` adds a job whose type nothing serves yet.
   * @param {string} type
   * @param {unknown} [payload] default: `{}`
   * @param {JobOptions & { idempotencyKey?: string, force?: boolean }} [options]
   * @returns {Promise<Enqueued>}
   */
  async enqueue(type, payload, { idempotencyKey, force, ...options } = {}) {
    return this.#add('/v1/jobs', fieldsOf({ ...options, type, payload }), idempotencyKey, force)
  }

  /**
   * Adds all jobs in one transaction, or none if one of them is wrong.
   * @param {Iterable<NewJob>} jobs
   * @param {{ idempotencyKey?: string, force?: boolean }} [options]
   * @returns {Promise<Enqueued[]>}
   */
  async enqueueMany(jobs, { idempotencyKey, force } = {}) {
    return (await this.#add('/v1/jobs/bulk', [...jobs].map(fieldsOf), idempotencyKey, force)).jobs
  }

  /**
   * @param {string} path
   * @param {unknown} body
   * @param {string} [key]
   * @param {boolean} [force]
   */
  #add(path, body, key = randomUUID(), force = false) {
    return this.request('POST', force ? `${path}?force=true` : path, { body, headers: { 'Idempotency-Key': key } })
  }

  /**
   * The state of a job. Throws `NotFound` if there is none.
   * @param {string} id
   * @returns {Promise<Job>}
   */
  async get(id) {
    return jobOf(await this.request('GET', `/v1/jobs/${encodeURIComponent(id)}`))
  }

  /**
   * Waits until a job has completed, and returns it with its `result`. Throws `JobFailed` if it is dead or cancelled, and
   * `WaitTimeout` if it hasn't ended after `timeout`.
   * @param {string} id
   * @param {{ timeout?: Duration }} [options]
   * @returns {Promise<Job>}
   */
  async wait(id, { timeout } = {}) {
    const giveUp = timeout === undefined ? Number.POSITIVE_INFINITY : performance.now() + milliseconds(timeout)
    while (true) {
      const left = Math.round(Math.max(0, Math.min(MAX_WAIT, giveUp - performance.now())))
      const path = `/v1/jobs/${encodeURIComponent(id)}?wait=${left}ms`
      const job = jobOf(await this.request('GET', path, { timeout: left + this.#timeout }))
      if (job.status === 'completed') return job
      if (job.status === 'dead' || job.status === 'cancelled') throw new JobFailed(job)
      if (performance.now() >= giveUp) throw new WaitTimeout(`job ${id} is ${job.status} after ${timeout}`)
      // A daemon that is stopping responds immediately.
      await sleep(50)
    }
  }

  /**
   * Cancels a job. If it runs, its handler is told to stop. Throws `WrongState` if it has ended.
   * @param {string} id
   */
  async cancel(id) {
    await this.request('POST', `/v1/jobs/${encodeURIComponent(id)}/cancel`, { body: {}, repeat: false })
  }

  /**
   * Runs a failed, dead or cancelled job again, now. Throws `WrongState` if it is in another state.
   * @param {string} id
   */
  async retry(id) {
    await this.request('POST', `/v1/jobs/${encodeURIComponent(id)}/retry`, { body: {}, repeat: false })
  }

  /**
   * Any request of the HTTP API, such as `request('GET', '/v1/jobs?status=dead')`.
   * @param {string} method
   * @param {string} path
   * @param {RequestOptions} [options]
   * @returns {Promise<any>}
   */
  async request(method, path, { body, headers, timeout = this.#timeout, repeat = true, signal } = {}) {
    const giveUp = performance.now() + timeout
    const delays = pauses(1000)
    while (true) {
      const left = Math.max(100, giveUp - performance.now())
      try {
        return await this.#send(method, path, body, headers, left, signal)
      } catch (error) {
        if (!isTransient(error) || !repeat) throw error
        const pause = Math.max(delays.next().value, ('retryAfter' in error && error.retryAfter) || 0)
        if (performance.now() + pause > giveUp) throw error
        await sleep(pause, undefined, { signal })
      }
    }
  }

  /**
   * @param {string} method
   * @param {string} path
   * @param {unknown} body
   * @param {Record<string, string> | undefined} headers
   * @param {number} timeout
   * @param {AbortSignal} [signal]
   */
  async #send(method, path, body, headers, timeout, signal) {
    /** @type {Record<string, string>} */
    const type = body === undefined ? {} : { 'Content-Type': 'application/json' }
    const options = { body: JSON.stringify(body), headers: { ...this.#headers, ...type, ...headers }, timeout, signal }
    const response = await this.#connections.send(method, path, options).catch((cause) => {
      const reason = cause.message || cause.code
      throw new ConnectionFailed(`no response from ${this.url}: ${reason}. Is the daemon running?`, { cause })
    })
    if (response.status >= 400) throw apiError(response)
    try {
      return response.text === '' ? null : JSON.parse(response.text)
    } catch (cause) {
      throw new ConnectionFailed(`${this.url} responds, but is not a jobq daemon`, { cause })
    }
  }
}

/**
 * Whether the same request may succeed later.
 * @param {unknown} error
 * @returns {error is ConnectionFailed | Unavailable}
 */
export const isTransient = (error) => error instanceof ConnectionFailed || error instanceof Unavailable

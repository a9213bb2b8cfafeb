import { randomUUID } from 'node:crypto'

import { ApiError, ConnectionFailed, DatabaseLocked, JobqError, TooLarge } from '../../errors.js'
import { lockTimeoutParameter } from './api.js'
import { Batcher } from './batcher.js'
import { jsonArray } from '../../values/json.js'

/** @import { Api } from './api.js' */
/** @import { Call } from './batcher.js' */
/** @import { EncodedJob } from '../../values/new-job.js' */
/** @import { Enqueued } from '../client.js' */

/**
 * @typedef {object} HttpOptions
 * @property {string} [idempotencyKey] a later call with the same key and jobs adds nothing, even from another process
 * @property {boolean} [force] add the job even if nothing serves its type yet
 * @property {AbortSignal} [signal] stops waiting and rejects with the signal's reason; the job may still be added
 */

/** @typedef {HttpOptions & { deadline?: number, transport?: import('./transport.js').Transport }} SendOptions */

/** Enqueues jobs through the daemon, and batches concurrent calls. */
export class HttpEnqueuer {
  #api
  /** Batches have their own connections, so that they don't queue behind jobs that wait for a lock. */
  #transport
  /** @type {Batcher<Enqueued>} */
  #batcher = new Batcher((calls) => this.#sendBatch(calls))

  /** @param {Api} api */
  constructor(api) {
    this.#api = api
    this.#transport = api.newTransport()
  }

  /**
   * @param {EncodedJob} job
   * @param {HttpOptions} options
   * @returns {Promise<Enqueued>}
   */
  one(job, options) {
    // A job with a key or parents may have to wait for a lock, which would hold up the rest of its batch.
    const isPlain = job.options.key === undefined && job.parents.length === 0
    const canBatch =
      isPlain && !options.force && options.idempotencyKey === undefined && this.#batcher.accepts(job.json)
    return canBatch ? this.#batcher.add(job.json, options.signal) : this.#sendOne(job.json, options)
  }

  /**
   * @param {{ json: string }[]} jobs
   * @param {SendOptions} options
   * @returns {Promise<Enqueued[]>}
   */
  async many(jobs, options) {
    /** @param {any} body */
    const isExpected = (body) => body?.jobs?.length === jobs.length && body.jobs.every?.(isEnqueued)
    return (await this.#post('/v1/jobs/bulk', jsonArray(jobs), isExpected, options)).jobs
  }

  /**
   * @param {string} json
   * @param {SendOptions} options
   */
  #sendOne(json, options) {
    return this.#post('/v1/jobs', json, isEnqueued, options)
  }

  /** @param {Call<Enqueued>[]} calls */
  async #sendBatch(calls) {
    const deadline = calls[calls.length - 1].time + this.#api.timeout
    const transport = this.#transport
    const [first] = calls
    if (calls.length === 1) {
      return first.resolve(await this.#sendOne(first.json, { deadline, transport, signal: first.signal }))
    }
    try {
      const results = await this.many(calls, { deadline, transport })
      calls.forEach((call, index) => call.resolve(results[index]))
    } catch (error) {
      if (!(error instanceof ApiError && error.status < 500 && !error.mayHaveBeenAdded)) throw error
      // The refusal may be due to a single job, which must not fail the others.
      for (const { json, signal, resolve } of calls) {
        if (!signal?.aborted) resolve(this.#sendOne(json, { deadline, signal }))
      }
    }
  }

  /**
   * Repeats the identical request under one idempotency key.
   * @param {string} path
   * @param {string} body
   * @param {(body: any) => unknown} isExpected
   * @param {SendOptions} options
   */
  async #post(path, body, isExpected, { idempotencyKey, force, signal, deadline, transport }) {
    const headers = { 'idempotency-key': idempotencyKey ?? automaticKey(this.#api.timeout) }
    let mayHaveBeenAdded = false
    /** @param {number} timeout */
    const send = async (timeout) => {
      const query = `${lockTimeoutParameter(timeout)}${force ? '&force=true' : ''}`
      try {
        return await this.#api.send({ path: `${path}?${query}`, body, headers, isExpected, signal, transport }, timeout)
      } catch (error) {
        // The daemon would have refused any earlier try in the same way, or else replayed its response now.
        const isInvalid = error instanceof ApiError && ['bad_request', 'too_large'].includes(error.code)
        mayHaveBeenAdded = !isInvalid && (mayHaveBeenAdded || isOutcomeUnknown(error))
        throw error
      }
    }
    try {
      return await this.#api.retry(send, { deadline, signal })
    } catch (error) {
      throw error instanceof JobqError && error !== signal?.reason ? withOutcome(error, mayHaveBeenAdded) : error
    }
  }
}

/**
 * Returns a key for a request that is retried for at most `timeout` milliseconds. The daemon rarely needs to store it.
 * @param {number} timeout
 */
const automaticKey = (timeout) => `jobq-auto:${Date.now()}:${Math.ceil(timeout / 1000)}:${randomUUID()}`

/** @param {any} body */
const isEnqueued = (body) => typeof body?.id === 'string' && typeof body.added === 'boolean'

/** @param {unknown} error of one try */
export function isOutcomeUnknown(error) {
  if (error instanceof ConnectionFailed) return error.wasSent
  if (!(error instanceof ApiError) || error instanceof TooLarge || error instanceof DatabaseLocked) return false
  // A proxy may have forwarded the request before it gave up, or may have rejected the daemon's response.
  return error.code === '' || error.status >= 500
}

/**
 * @param {JobqError} error
 * @param {boolean} mayHaveBeenAdded
 */
function withOutcome(error, mayHaveBeenAdded) {
  const { message, stack } = error
  error.mayHaveBeenAdded = mayHaveBeenAdded
  const isLocked = error instanceof DatabaseLocked
  if (mayHaveBeenAdded) error.message += '\nThe job may have been added. An `idempotencyKey` makes retries safe.'
  else error.message += '\nNothing was added.'
  if (isLocked) error.message += '\nTo enqueue inside your own transaction, pass `{ connection }`.'
  error.stack = stack?.replace(message, () => error.message)
  return error
}

import { setTimeout as sleep } from 'node:timers/promises'

import { apiError } from '../client/api-error.js'
import { ApiError, ConnectionFailed, DatabaseLocked, TooLarge, UnexpectedResponse } from '../errors.js'
import { pauses } from '../client/http/backoff.js'
import { Batcher } from '../client/http/batcher.js'
import { jsonArray } from '../values/json.js'
import { redactRequest } from './redaction.js'

/** @import { Api } from '../client/http/api.js' */
/** @import { Call } from '../client/http/batcher.js' */
/** @import { Secrets } from './secrets.js' */
/** @import { Logger } from './worker.js' */

/**
 * @typedef {object} Persistence
 * @property {boolean} [outlastsLock] whether to try again after `DatabaseLocked`
 * @property {boolean} [outlastsTimeout] whether to go on after the attempt's timeout, until the worker stops
 */

/** A server may reset the connection of a body that is too large before its 413 can be read. In UTF-16 code units. */
const LARGE_BODY = 1 << 20
const MAX_LARGE_UPLOADS = 5

/** Reports have their own connections, so that they don't queue behind what the application or its handlers send. */
const MAX_CONNECTIONS = 64

/**
 * Milliseconds for which a request that a handler may be waiting for waits for SQLite's write lock. This is shorter
 * than the busy timeout that the manual recommends, so that other writers outlast a handler that blocks itself.
 */
const LOCK_TIMEOUT = 5000

/** The requests that end an attempt. They wait for the lock without a limit, because no handler waits for them. */
const OUTCOMES = ['complete', 'fail', 'requeue', 'snooze', 'step/abort']

/** Sends the requests of `/v1/work` that concern one attempt. */
export class Reporter {
  #api
  #transport
  #logger
  #stopping
  /** @type {Batcher<void>} */
  #completions = new Batcher((calls) => this.#sendBatch(calls))

  /**
   * @param {Api} api
   * @param {Logger} logger
   * @param {AbortSignal} stopping aborted when the worker stops
   * @param {Secrets} secrets
   */
  constructor(api, logger, stopping, secrets) {
    this.secrets = secrets
    this.#api = api
    this.#transport = api.newTransport(MAX_CONNECTIONS)
    this.#logger = logger
    this.#stopping = stopping
  }

  isStopping() {
    return this.#stopping.aborted
  }

  /**
   * Sends a request once, without the secrets in its texts.
   * @param {string} action the path below `/v1/work`
   * @param {string} body
   * @returns {Promise<any>}
   */
  send(action, body) {
    const isExpected = RESPONSES[action] ?? isEmpty
    const redacted = redactRequest(this.secrets, action, body)
    const request = { path: `/v1/work/${action}`, body: redacted, isExpected, transport: this.#transport }
    if (OUTCOMES.includes(action)) return this.#api.send(request)
    const path = `${request.path}?lock_timeout=${LOCK_TIMEOUT}ms`
    return this.#api.send({ ...request, path }, this.#api.timeout + LOCK_TIMEOUT)
  }

  /**
   * Sends a completion without follow-up jobs once, together with concurrent ones.
   * @param {string} body
   */
  complete(body) {
    return this.#completions.accepts(body) ? this.#completions.add(body) : this.send('complete', body)
  }

  /**
   * Sends a request whether or not the attempt is over, and repeats it until the client's timeout.
   * @param {string} action
   * @param {string} body
   */
  insist(action, body) {
    return this.#api.retry(() => this.send(action, body))
  }

  /**
   * Calls `send` until the daemon has accepted or refused the request, or the attempt is over.
   * @template T
   * @param {import('./attempt.js').Attempt} attempt
   * @param {number} length of the body
   * @param {() => Promise<T>} send
   * @param {Persistence} [options]
   */
  async persist(attempt, length, send, { outlastsLock = false, outlastsTimeout = false } = {}) {
    let delays
    let uploads = 0
    while (true) {
      try {
        return await send()
      } catch (error) {
        if (!isRetryable(error)) throw error
        if (error instanceof DatabaseLocked && !outlastsLock) throw error
        if (error instanceof ApiError && error.code === 'disk_full') attempt.restartTimeout()
        const wasCutOff = error instanceof ConnectionFailed && error.wasSent && !(error instanceof UnexpectedResponse)
        if (wasCutOff && length > LARGE_BODY && ++uploads === MAX_LARGE_UPLOADS) {
          throw new TooLarge(413, { detail: `${uploads} uploads of ${length} characters were cut off: send less data` })
        }
        if (!delays) this.#logger.warn(`reporting ${attempt.label} failed, retrying: ${error.message}`)
      }
      await sleep((delays ??= pauses(2000)).next().value)
      const mayGoOn = outlastsTimeout && attempt.cancelled === 'timed_out' && !this.isStopping()
      if (!mayGoOn) attempt.signal.throwIfAborted()
    }
  }

  /** @param {Call<void>[]} calls */
  async #sendBatch(calls) {
    if (calls.length === 1) return calls[0].resolve(await this.send('complete', calls[0].json))
    try {
      const { errors } = await this.#api.send({
        path: '/v1/work/complete/batch',
        transport: this.#transport,
        body: `{"completions":${jsonArray(calls)}}`,
        isExpected: (body) => body?.errors?.length === calls.length && body.errors.every?.(isOutcome),
      })
      calls.forEach(({ resolve, reject }, index) => {
        const problem = errors[index]
        return problem === null ? resolve() : reject(apiError(problem.status, problem))
      })
    } catch (error) {
      if (!(error instanceof ApiError && error.status < 500)) throw error
      // A refusal of the whole batch says nothing about any one job.
      for (const call of calls) call.resolve(this.send('complete', call.json))
    }
  }
}

/**
 * Whether a worker should try again. Only the daemon's own refusals are final, since a proxy's may be temporary.
 * @param {unknown} error
 * @returns {error is ApiError | ConnectionFailed}
 */
export function isRetryable(error) {
  if (!(error instanceof ApiError)) return error instanceof ConnectionFailed
  if (error.status >= 500 || error.status === 408 || error.status === 429) return true
  return error.code === '' && !(error instanceof TooLarge)
}

/**
 * Whether the daemon has ended the attempt, because its handler broke a rule of workflows.
 * @param {ApiError} error
 */
export const isRefusedStep = (error) => error.code === 'step_refused'

/** @param {unknown} body */
const isEmpty = (body) => body === undefined

/** @param {any} body */
const hasValue = (body) => body.value === null || typeof body.value === 'string'

/** Checks the response to each action that has one. @type {Record<string, (body: any) => boolean>} */
const RESPONSES = {
  'step/begin': (body) => typeof body?.state === 'string' && hasValue(body),
  'step/fail': (body) => typeof body?.failure === 'object',
  'step/patched': (body) => typeof body?.patched === 'boolean',
  'step/history': (body) => Array.isArray(body?.names) && Array.isArray(body.outcomes),
  'step/wait-for-first': (body) => typeof body?.suspended === 'boolean' && hasValue(body) && Array.isArray(body.jobs),
}

/** @param {any} problem */
const isOutcome = (problem) => problem === null || typeof problem.status === 'number'

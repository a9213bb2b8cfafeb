import { inspect } from 'node:util'

import { ApiError, JobCancelled, LeaseLost } from '../errors.js'
import { encode, jsonArray } from '../json.js'
import { Activity, unwatched } from './activity.js'
import { Fatal, Retry, Snooze } from './outcomes.js'
import { readable } from './rebuild.js'
import { rejectionsReported, watchRejections } from './rejections.js'
import { RunningJob } from './running-job.js'
import { Steps } from './steps.js'
import { Updates } from './updates.js'

/** @import { Reporter } from './reporter.js' */
/** @import { Logger } from './worker.js' */

/**
 * The request that ends an attempt.
 * @typedef {object} Report
 * @property {'complete' | 'snooze' | 'fail'} action
 * @property {string} fields the members of the JSON body other than the lease
 * @property {boolean} [canBatch]
 * @property {string} [error]
 */

/** The most characters of an error. */
const MAX_ERROR_LENGTH = 4000

/** Milliseconds until a job that was handed back runs again. */
const REQUEUE_DELAY = 100

/** A claimed job with its lease. Times are in terms of `performance.now()`. */
export class Attempt {
  #raw
  #reporter
  #onSuspended
  #logger
  /** What the attempt fails with, because a promise was rejected and nothing handled it. @type {Error | undefined} */
  #rejection
  // These are created on first use, because most short jobs never need them.
  /** @type {AbortController | undefined} */
  #controller
  /** @type {Steps | undefined} */
  #steps
  /** @type {Updates | undefined} */
  #updates
  /** Set once the attempt is over, whatever its handler does. @type {JobCancelled['reason'] | undefined} */
  cancelled
  hasReturned = false
  activity = new Activity((timer) => (this.hasReturned || this.cancelled ? undefined : this.steps.addTimer(timer)))

  /**
   * @param {any} raw a job of a claim
   * @param {Reporter} reporter
   * @param {(attempt: Attempt) => void} onSuspended
   * @param {Logger} logger
   */
  constructor(raw, reporter, onSuspended, logger) {
    this.#raw = raw
    this.#reporter = reporter
    this.#onSuspended = onSuspended
    this.#logger = logger
    this.label = `job ${raw.id} of type ${raw.type}`
    /** @type {string} */
    this.lease = raw.lease
    /** @type {number} */
    this.leaseMs = raw.lease_ms
    /** Whether earlier attempts have stored steps. @type {boolean} */
    this.hasSteps = raw.has_steps
    /** When the handler must have returned. @type {number} */
    this.deadline = performance.now() + raw.timeout_ms
  }

  /** @returns {AbortSignal} */
  get signal() {
    return (this.#controller ??= new AbortController()).signal
  }

  get steps() {
    return (this.#steps ??= new Steps(this))
  }

  get updates() {
    return (this.#updates ??= new Updates((action, fields) => this.#send(action, JSON.stringify(fields).slice(1, -1))))
  }

  /** @param {JobCancelled['reason']} reason */
  cancel(reason) {
    if (this.cancelled) return
    this.cancelled = reason
    // A handler whose job was cancelled or suspended still has until its timeout.
    if (reason !== 'cancelled' && reason !== 'suspended') this.deadline = Math.min(this.deadline, performance.now())
    this.#controller ??= new AbortController()
    this.#controller.abort(new JobCancelled(reason))
    this.#steps?.abort()
    if (reason !== 'suspended') return
    this.activity.release()
    this.#onSuspended(this)
  }

  /**
   * Runs the handler.
   * @param {((job: RunningJob) => unknown) | undefined} handler
   * @returns {Promise<Report>}
   */
  async run(handler) {
    try {
      if (!handler) throw new Retry(`this worker has no handler for ${this.#raw.type}`)
      const call = () => this.activity.watch(() => handler(new RunningJob(this.#raw, this)))
      const result = await watchRejections(call, (reason) => this.#onRejection(reason))
      if (this.#steps) await this.#steps.requireFinished()
      await rejectionsReported()
      if (this.#steps?.fatal) throw this.#steps.fatal
      if (this.#steps?.locked) throw this.#steps.locked
      if (this.#rejection) throw this.#rejection
      if (result instanceof Retry || result instanceof Fatal || result instanceof Snooze) throw result
      return completion(result, this.#steps?.followUps ?? [])
    } catch (error) {
      return failure(this.#steps ? await this.#steps.fail(error) : error)
    } finally {
      this.hasReturned = true
      // No timer can fire while a handler blocks the event loop.
      if (performance.now() >= this.deadline) this.cancel('timed_out')
    }
  }

  /**
   * Called in the context of a promise that the handler has made, and whose rejection nothing handles.
   * @param {unknown} reason
   * @returns {boolean} whether the attempt is still running, and will deal with it
   */
  #onRejection(reason) {
    if (this.hasReturned || this.cancelled) {
      // The end of an attempt rejects whatever was given `job.signal`, which is no news.
      if (!this.cancelled || reason !== this.signal.reason) this.#logLateRejection(reason)
      return false
    }
    this.#logger.error(`${this.label} didn't await a promise that was rejected: ${inspect(reason)}`)
    if (!this.#steps?.blame(reason)) this.#rejection ??= notAwaited(reason)
    return true
  }

  /** @param {unknown} reason */
  #logLateRejection(reason) {
    const step = this.#steps?.currentStoredStep()
    const remedy = step === undefined ? '' : `, and run it again with \`jobq retry ${this.#raw.id} --from ${step}\``
    this.#logger.error(
      `${this.label} may lack some of its work, because a promise that it didn't await was rejected after the ` +
        `attempt had ended; await everything that the handler starts${remedy}\n${inspect(reason)}`,
    )
  }

  /** Sends the log lines and progress that have accumulated. */
  flush() {
    return this.cancelled === 'suspended' ? undefined : this.#updates?.flush()
  }

  /**
   * Like `flush`, but keeps trying. Precedes any request that may end the attempt.
   * @param {{ outlastsLock?: boolean }} [options]
   */
  flushAll(options) {
    return unwatched(() => this.#reporter.persist(this, 0, async () => this.flush(), options))
  }

  /**
   * Ends the attempt. If the daemon refuses the report, the job fails with the reason, which is returned.
   * @param {Report} report
   * @returns {Promise<string | undefined>}
   */
  async report({ action, fields, canBatch, error }) {
    const send = () => (canBatch ? this.#reporter.complete(this.#body(fields)) : this.#send(action, fields))
    try {
      if (this.#updates) await this.flushAll({ outlastsLock: true })
      await this.#reporter.persist(this, fields.length, send)
    } catch (refusal) {
      if (!(refusal instanceof ApiError) || refusal instanceof LeaseLost) throw refusal
      const reason = `${action === 'complete' ? 'the result' : (error ?? 'the snooze')} was refused: ${refusal.message}`
      // Another attempt would repeat the work, only to return the same result.
      await this.request('fail', failed(reason, { retry: action !== 'complete' }).fields)
      return reason
    }
  }

  /** Hands the job back without counting the attempt. */
  requeue() {
    return this.#send('snooze', `"for_ms":${REQUEUE_DELAY}`)
  }

  /**
   * Repeats a request about this attempt until the daemon responds, or the attempt is over.
   * @param {string} action
   * @param {string} fields
   */
  request(action, fields) {
    return unwatched(() => this.#reporter.persist(this, fields.length, () => this.#send(action, fields)))
  }

  /**
   * @param {string} action
   * @param {string} fields
   */
  #send(action, fields) {
    return this.#reporter.send(action, this.#body(fields))
  }

  /** @param {string} fields */
  #body(fields) {
    return `{"lease":${JSON.stringify(this.lease)}${fields && ','}${fields}}`
  }
}

/** @param {unknown} cause */
const notAwaited = (cause) =>
  new Error("a promise that the handler didn't await was rejected; await everything that it starts", { cause })

/**
 * @param {unknown} result
 * @param {{ json: string }[]} followUps
 * @returns {Report}
 */
function completion(result, followUps) {
  try {
    const fields = `"result":${encode(result, 'result')}`
    if (followUps.length === 0) return { action: 'complete', fields, canBatch: true }
    return { action: 'complete', fields: `${fields},"enqueue":${jsonArray(followUps)}` }
  } catch (error) {
    return failed(`the result can't be stored: ${error instanceof Error ? error.message : error}`, { retry: false })
  }
}

/**
 * @param {unknown} error
 * @returns {Report}
 */
function failure(error) {
  if (error instanceof Snooze) return { action: 'snooze', fields: `"for_ms":${error.delay}` }
  if (!(error instanceof Retry || error instanceof Fatal)) return failed(inspect(error), { retry: true })
  const { cause } = readable(error)
  const parts = [error.message, cause !== undefined && inspect(cause)].filter(Boolean)
  const options = error instanceof Retry ? { retry: true, after: error.after } : { retry: false }
  return failed(parts.join('\n') || `the handler threw ${error.name}`, options)
}

/**
 * @param {string} message
 * @param {{ retry: boolean, after?: number | null }} options
 * @returns {Report}
 */
function failed(message, { retry, after = null }) {
  const error = message.slice(0, MAX_ERROR_LENGTH).toWellFormed()
  return { action: 'fail', fields: `"error":${JSON.stringify(error)},"retry":${retry},"retry_in_ms":${after}`, error }
}

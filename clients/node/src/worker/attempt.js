import { inspect } from 'node:util'

import { ApiError, JobCancelled, LeaseLost } from '../errors.js'
import { encode, jsonArray } from '../json.js'
import { Fatal, Retry, Snooze } from './outcomes.js'
import { rejectionsReported, watchRejections } from './rejections.js'
import { isRefusedStep } from './reporter.js'
import { watchRequests } from './requests.js'
import { RunningJob } from './running-job.js'
import { Steps } from './steps.js'
import { Updates } from './updates.js'
import { StepFailed, uncaughtFailure } from './workflow/failure.js'
import { failedLate } from './workflow/mistakes.js'
import { NodeLoop } from './workflow/node-loop.js'

/** @import { Persistence, Reporter } from './reporter.js' */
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

/** If an attempt ends for one of these reasons, its handler may still run until its timeout. */
const KEEP_DEADLINE = ['cancelled', 'suspended', 'failed']

/** A claimed job with its lease. Times are in terms of `performance.now()`. */
export class Attempt {
  #raw
  #reporter
  #onSuspended
  #logger
  /** What the attempt fails with, because a promise was rejected and nothing handled it. @type {Error | undefined} */
  #rejection
  #hasHandlerEnded = false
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
  /** Resolves once the daemon has answered `abort`. @type {Promise<void> | undefined} */
  aborting
  loop = new NodeLoop()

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
    if (this.#steps === undefined) {
      this.#steps = new Steps(this)
      if (this.cancelled) this.#steps.workflow.stop(this.signal.reason)
      else if (this.#hasHandlerEnded) this.#steps.workflow.stop(handlerHasEnded())
    }
    return this.#steps
  }

  get updates() {
    return (this.#updates ??= new Updates((action, fields) => this.#send(action, JSON.stringify(fields).slice(1, -1))))
  }

  /** @param {JobCancelled['reason']} reason */
  cancel(reason) {
    if (this.cancelled) return
    this.cancelled = reason
    if (!KEEP_DEADLINE.includes(reason)) this.deadline = Math.min(this.deadline, performance.now())
    const error = new JobCancelled(reason)
    if (reason === 'suspended') this.#steps?.workflow.suspend(error)
    else this.#steps?.workflow.stop(error)
    this.#controller ??= new AbortController()
    this.#controller.abort(error)
    if (reason === 'suspended') this.#onSuspended(this)
  }

  /**
   * Makes the job dead, without waiting for its handler. This also works after a suspension.
   * @param {string} message
   */
  abort(message) {
    if (this.aborting !== undefined || (this.cancelled && this.cancelled !== 'suspended')) return
    this.aborting = this.loop.runAside(() => this.#sendAbort(message.slice(0, MAX_ERROR_LENGTH).toWellFormed()))
    this.cancel('failed')
  }

  /** @param {string} error */
  async #sendAbort(error) {
    this.#logger.warn(`${this.label} has failed: ${error}`)
    // The error matters more than the log.
    await this.flush()?.catch(() => {})
    try {
      await this.#reporter.insist('step/abort', this.#body(`"error":${JSON.stringify(error)}`))
    } catch (refusal) {
      this.#logger.warn(`the failure of ${this.label} may not have been recorded: ${refusal}`)
    }
  }

  /**
   * Called when the daemon has refused a step or a wait, and so has ended the attempt.
   * @param {string} error
   */
  onRefused(error) {
    this.#logger.warn(`${this.label} has failed: ${error}`)
    this.cancel('failed')
  }

  /**
   * Runs the handler.
   * @param {((job: RunningJob) => unknown) | undefined} handler
   * @returns {Promise<Report>}
   */
  async run(handler) {
    try {
      if (!handler) throw new Retry(`this worker has no handler for ${this.#raw.type}`)
      const result = await this.#callHandler(handler)
      await rejectionsReported()
      if (this.#rejection) throw this.#rejection
      if (result instanceof Retry || result instanceof Fatal || result instanceof Snooze) throw result
      return completion(result, this.#steps)
    } catch (error) {
      return failure(error)
    } finally {
      this.hasReturned = true
      this.#steps?.workflow.stop(handlerHasEnded())
      // No timer can fire while a handler blocks the event loop.
      if (performance.now() >= this.deadline) this.cancel('timed_out')
    }
  }

  /**
   * Returns or throws as the handler does, once its running steps are stored.
   * @param {(job: RunningJob) => unknown} handler
   */
  async #callHandler(handler) {
    watchRequests()
    const job = new RunningJob(this.#raw, this)
    // The handler's own code awaits its promise, so that the workflow sees what resolves it.
    const call = () => this.loop.runHandler(async () => await handler(job))
    let hasReturned = false
    try {
      const result = await watchRejections(call, (reason) => this.#onRejection(reason))
      hasReturned = true
      return result
    } finally {
      this.#hasHandlerEnded = true
      await this.#steps?.workflow.end(hasReturned)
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
    const workflow = this.#steps?.workflow
    const step = workflow?.currentFinishedStep()
    if (step !== undefined) this.abort(`${failedLate(step)}\n${inspect(reason)}`)
    else if (!workflow?.failCurrentTry(reason)) this.#rejection ??= notAwaited(reason)
    return true
  }

  /** @param {unknown} reason */
  #logLateRejection(reason) {
    const step = this.#steps?.workflow.currentFinishedStep()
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
   * @param {Persistence} [options]
   */
  flushAll(options) {
    return this.#reporter.persist(this, 0, async () => this.flush(), options)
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
      if (isRefusedStep(refusal)) return refusal.detail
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
   * @param {Persistence} [options]
   */
  request(action, fields, options) {
    return this.#reporter.persist(this, fields.length, () => this.#send(action, fields), options)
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

const handlerHasEnded = () =>
  new Fatal('the handler has ended, so no step or wait continues; await everything that the handler starts')

/** @param {unknown} cause */
const notAwaited = (cause) =>
  new Error("a promise that the handler didn't await was rejected; await everything that it starts", { cause })

/**
 * @param {unknown} result
 * @param {Steps | undefined} steps
 * @returns {Report}
 */
function completion(result, steps) {
  const { followUps = [], reached = [] } = steps ?? {}
  try {
    let fields = `"result":${encode(result, 'result')}`
    if (reached.length > 0) fields += `,"reached":${JSON.stringify(reached)}`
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
  if (error instanceof StepFailed) return failed(uncaughtFailure(error), { retry: false })
  if (!(error instanceof Retry || error instanceof Fatal)) return failed(inspect(error), { retry: true })
  const { cause } = error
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

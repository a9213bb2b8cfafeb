import { inspect } from 'node:util'

import { ApiError, JobCancelled, LeaseLost, TooLarge } from '../errors.js'
import { messageOf, Misuse, thrownAnswer } from '../handler/answers.js'
import { Invocation } from '../handler/invocation.js'
import { jsonArray } from '../values/json.js'
import { failedLate } from '../workflow/mistakes.js'
import { NodeLoop } from '../workflow/node-loop.js'
import { HttpHost } from './host.js'
import { MAX_ERROR_LENGTH, resultMember, withheldMember } from './redaction.js'
import { rejectionsReported, watchRejections } from './rejections.js'
import { isRefusedStep } from './reporter.js'
import { watchRequests } from './requests.js'
import { Updates } from './updates.js'

/** @import { Answer, Handler } from '../handler/types.js' */
/** @import { Persistence, Reporter } from './reporter.js' */
/** @import { Secrets } from './secrets.js' */
/** @import { Logger } from './worker.js' */

/**
 * The request that ends an attempt.
 * @typedef {object} Report
 * @property {'complete' | 'snooze' | 'fail'} action
 * @property {string} fields the members of the JSON body other than the lease
 * @property {boolean} [canBatch]
 * @property {string} [error]
 * @property {(reason: string) => Report} [withoutResult] returns the same completion with its result withheld
 */

/** How many milliseconds an attempt waits for the HTTP requests that its handler hasn't awaited. */
const REQUEST_GRACE = 2000

/** If an attempt ends for one of these reasons, its handler may still run until its timeout. */
const KEEP_DEADLINE = ['cancelled', 'suspended', 'failed']

/** Every attempt ends with this, so it is created only once. */
const HANDLER_HAS_ENDED = new Misuse(
  'the handler has ended, so no step or wait continues; await everything that the handler starts',
)

/** A claimed job with its lease. Times are in terms of `performance.now()`. */
export class Attempt {
  #raw
  #reporter
  #onSuspended
  #logger
  /** What the attempt fails with, because a promise was rejected and nothing handled it. @type {Error | undefined} */
  #rejection
  #loop = new NodeLoop()
  #host
  #invocation
  // These are created on first use, because most short jobs never need them.
  /** @type {AbortController | undefined} */
  #controller
  /** @type {Updates | undefined} */
  #updates
  /** Set once the attempt is over, whatever its handler does. @type {JobCancelled['reason'] | undefined} */
  cancelled
  hasReturned = false
  /** Resolves once the daemon has answered `abort`. @type {Promise<void> | undefined} */
  aborting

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
    this.#host = new HttpHost(raw, this, reporter.secrets)
    this.#invocation = new Invocation(this.#host, this.#loop)
    this.label = `job ${raw.id} of type ${raw.type}`
    /** @type {string} */
    this.lease = raw.lease
    /** @type {number} */
    this.leaseMs = raw.lease_ms
    /** When the handler must have returned. @type {number} */
    this.deadline = performance.now() + raw.timeout_ms
  }

  /** @returns {AbortSignal} */
  get signal() {
    return (this.#controller ??= new AbortController()).signal
  }

  get updates() {
    return (this.#updates ??= new Updates((action, fields) => this.#send(action, JSON.stringify(fields).slice(1, -1))))
  }

  isWorkerStopping() {
    return this.#reporter.isStopping()
  }

  /** Called when a full disk has refused a write. The daemon restarts the timeout then, so that no work is repeated. */
  restartTimeout() {
    if (!this.cancelled) this.deadline = performance.now() + Math.max(this.#raw.timeout_ms, this.leaseMs)
  }

  /** @param {JobCancelled['reason']} reason */
  cancel(reason) {
    if (this.cancelled) return
    this.cancelled = reason
    if (!KEEP_DEADLINE.includes(reason)) this.deadline = Math.min(this.deadline, performance.now())
    const error = new JobCancelled(reason)
    if (reason === 'suspended') this.#invocation.workflow.suspend(error)
    else this.#invocation.stop(error)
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
    this.aborting = this.#loop.runAside(() => this.#sendAbort(message.slice(0, MAX_ERROR_LENGTH).toWellFormed()))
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
   * @param {Handler<any>} handle
   * @returns {Promise<Report>}
   */
  async run(handle) {
    watchRequests()
    try {
      const call = () => this.#invocation.run(handle, this.#raw.payload)
      const result = await watchRejections(call, (reason) => this.#onRejection(reason))
      await rejectionsReported()
      if (this.#loop.isBusy()) await this.#finishRequests()
      if (this.#rejection) throw this.#rejection
      return completion(result, this.#host, this.#reporter.secrets)
    } catch (error) {
      return failure(thrownAnswer(error))
    } finally {
      this.hasReturned = true
      this.#invocation.stop(HANDLER_HAS_ENDED)
      // No timer can fire while a handler blocks the event loop.
      if (performance.now() >= this.deadline) this.cancel('timed_out')
    }
  }

  /** Lets the failure of a request that nothing awaits fail the attempt. A slower request continues in the process. */
  async #finishRequests() {
    const signal = AbortSignal.timeout(Math.floor(Math.min(REQUEST_GRACE, this.#host.remainingMs() / 2)))
    while (this.#loop.isBusy() && !signal.aborted) {
      await new Promise((resolve) => {
        this.#loop.onResponse = () => resolve(undefined)
        signal.onabort = resolve
      })
      await rejectionsReported()
    }
  }

  /**
   * Called in the context of a promise that the handler has made, and whose rejection nothing handles.
   * @param {unknown} reason
   * @returns {boolean} whether the attempt is still running, and will deal with it
   */
  #onRejection(reason) {
    if (this.hasReturned || this.cancelled) {
      // The end of an attempt rejects whatever was given `ctx.signal`, which is no news.
      if (!this.cancelled || reason !== this.signal.reason) this.#logLateRejection(reason)
      return false
    }
    this.#logger.error(`${this.label} didn't await a promise that was rejected: ${inspect(reason)}`)
    const workflow = this.#invocation.startedWorkflow
    const step = workflow?.currentFinishedStep()
    if (step !== undefined) this.abort(`${failedLate(step)}\n${inspect(reason)}`)
    else if (!workflow?.failCurrentTry(reason)) this.#rejection ??= notAwaited(reason)
    return true
  }

  /** @param {unknown} reason */
  #logLateRejection(reason) {
    const step = this.#invocation.startedWorkflow?.currentFinishedStep()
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
   * Like `flush`, but keeps trying. Precedes a report or a suspension.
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
  async report({ action, fields, canBatch, error, withoutResult }) {
    const send = () => (canBatch ? this.#reporter.complete(this.#body(fields)) : this.#send(action, fields))
    try {
      if (this.#updates) await this.flushAll({ outlastsLock: true })
      await this.#reporter.persist(this, fields.length, send)
    } catch (refusal) {
      if (!(refusal instanceof ApiError) || refusal instanceof LeaseLost) throw refusal
      if (isRefusedStep(refusal)) return refusal.detail
      if (refusal instanceof TooLarge && withoutResult) return this.report(withoutResult('it is too large to send'))
      const reason = `${action === 'complete' ? 'the result' : (error ?? 'the snooze')} was refused: ${refusal.message}`
      // Another attempt would repeat the work, only to return the same result.
      await this.request('fail', failed(reason, { retry: action !== 'complete' }).fields)
      return reason
    }
  }

  /** Hands back a job whose handler hasn't ended. The daemon decides whether it may run again. */
  requeue() {
    return this.#send('requeue', '')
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

/** @param {unknown} cause */
const notAwaited = (cause) =>
  new Error("a promise that the handler didn't await was rejected; await everything that it starts", { cause })

/**
 * @param {string} result JSON
 * @param {HttpHost} host
 * @param {Secrets} secrets
 * @returns {Report}
 */
function completion(result, host, secrets) {
  const withoutResult = (/** @type {string} */ reason) => completionWith(withheldMember(secrets, reason), host)
  if (host.withheld !== undefined) return withoutResult(host.withheld)
  return { ...completionWith(resultMember(secrets, result), host), withoutResult }
}

/**
 * @param {string} member for the result
 * @param {HttpHost} host
 * @returns {Report}
 */
function completionWith(member, { followUps, reached }) {
  const fields = reached.length > 0 ? `${member},"reached":${JSON.stringify(reached)}` : member
  if (followUps.length === 0) return { action: 'complete', fields, canBatch: true }
  return { action: 'complete', fields: `${fields},"enqueue":${jsonArray(followUps)}` }
}

/**
 * @param {Answer} answer
 * @returns {Report}
 */
function failure(answer) {
  if (answer.tag === 'snooze') return { action: 'snooze', fields: `"for_ms":${answer.val}` }
  const after = answer.tag === 'retry-after' ? answer.val.afterMs : null
  return failed(messageOf(answer), { retry: answer.tag !== 'fatal', after })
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

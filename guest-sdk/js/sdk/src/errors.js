// The errors of the client and the worker. Each `code` of the HTTP API has a class.

/** @import { Job } from './client/job.js' */

/** Base class for this package's errors. */
export class JobqError extends Error {
  /**
   * Set on errors of `enqueue` and `enqueueMany`. If `false`, nothing was added. If `true`, the outcome is unknown, and
   * calling again without an `idempotencyKey` or `key` may add a duplicate. For `sendSignal`, it refers to the signal.
   * @type {boolean | undefined}
   */
  mayHaveBeenAdded

  get name() {
    return this.constructor.name
  }
}

/** The daemon didn't respond: it isn't running, or the network is down. */
export class ConnectionFailed extends JobqError {
  /**
   * @param {string} message
   * @param {{ cause?: unknown, wasSent?: boolean }} [options]
   */
  constructor(message, { wasSent = true, ...options } = {}) {
    super(message, options)
    /** Whether any part of the request may have reached the daemon. */
    this.wasSent = wasSent
  }
}

/** Something other than the daemon responded, such as a proxy with a redirect or a login page. */
export class UnexpectedResponse extends ConnectionFailed {}

/** A handler ignored `ctx.signal` and kept running, so the worker has stopped and the process is about to exit. */
export class HandlerHung extends JobqError {}

/** The job didn't finish in time. It isn't cancelled. */
export class WaitTimeout extends JobqError {}

/** The awaited job is dead or was cancelled. */
export class JobFailed extends JobqError {
  /** @param {Job} job */
  constructor(job) {
    super(`job ${job.id} is ${job.status}: ${job.error}`)
    this.job = job
  }
}

/** The `reason` of `ctx.signal`: the attempt is over, and the handler's result would be discarded. */
export class JobCancelled extends JobqError {
  /** @param {'cancelled' | 'timed_out' | 'lost' | 'stopping' | 'suspended' | 'failed'} reason */
  constructor(reason) {
    super(`the job should stop: ${reason}`)
    /**
     * `lost`: the job runs again elsewhere. `stopping`: the worker is stopping; the job runs again later. `suspended`:
     * the job sleeps or waits, and runs again afterwards. `failed`: the handler has broken a rule of workflows, and the
     * job's error says which.
     */
    this.reason = reason
  }
}

/**
 * @typedef {object} Problem
 * @property {string} [code]
 * @property {string} [detail]
 * @property {string | null} [hint]
 * @property {{ index: number, detail: string }[]} [errors]
 * @property {string[]} [types]
 */

/** The daemon refused the request. */
export class ApiError extends JobqError {
  /**
   * @param {number} status
   * @param {Problem} problem
   * @param {number | null} [retryAfter]
   */
  constructor(status, problem, retryAfter = null) {
    const detail = problem.detail ?? `HTTP status ${status}`
    const items = (problem.errors ?? []).map((item) => `\n  job ${item.index}: ${item.detail}`)
    super(`${detail}${items.join('')}${problem.hint ? ` (${problem.hint})` : ''}`)
    this.status = status
    /** Empty if the response came from a proxy. */
    this.code = problem.code ?? ''
    this.detail = detail
    this.hint = problem.hint ?? null
    /** The invalid jobs of a bulk request. `index` starts at 0. */
    this.errors = problem.errors ?? []
    /** The job types that a claim was refused for. */
    this.types = problem.types ?? []
    /** Milliseconds to wait before trying again. */
    this.retryAfter = retryAfter
  }
}

/** A field or a value is invalid; the message names it. */
export class BadRequest extends ApiError {}
/** The token is missing or unknown. */
export class Unauthorized extends ApiError {}
/** The token doesn't allow this, or the host name in the URL isn't one of the daemon's `hosts`. */
export class Forbidden extends ApiError {}
/** The deployment asks for more than its ceiling allows; the message names the key and its bound. */
export class OverCeiling extends Forbidden {}
/** There is no such job, type, version or schedule. */
export class NotFound extends ApiError {}
/** The state of the job, type or schedule doesn't allow this. */
export class WrongState extends ApiError {}
/** The signal was refused because its job has completed or was cancelled. */
export class JobFinished extends WrongState {}
/** The signal was refused because the job's wait for it has timed out. */
export class SignalTooLate extends WrongState {}

/** The job already has this signal, with another value. */
export class ConflictingSignal extends WrongState {}
/** The signal was refused because its job already has the maximum number of signals. */
export class TooManySignals extends WrongState {}
/** The idempotency key was used for a different request. */
export class KeyConflict extends ApiError {}
/** The attempt is over: its job was cancelled, has timed out, or is running elsewhere. */
export class LeaseLost extends ApiError {}
/** The code of a deployment doesn't load. */
export class InvalidCode extends ApiError {}
/** The daemon has no key for secrets, or not the one that the stored secrets were encrypted with. */
export class NoSecretKey extends ApiError {}
/** `ifMatch` isn't the digest of the type's newest version. */
export class PreconditionFailed extends ApiError {}
/** The payload, the result, the value of a signal or the code of a deployment is too large. */
export class TooLarge extends ApiError {}
/** Too many jobs are waiting; see `retryAfter`. */
export class TooManyRequests extends ApiError {}
/** The daemon is stopping, its disk is full, or its database has failed; see `retryAfter`. */
export class Unavailable extends ApiError {}
/** A connection holds SQLite's write lock, possibly the caller's own. The request won't be carried out later. */
export class DatabaseLocked extends ApiError {}

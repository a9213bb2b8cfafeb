// What can go wrong with a request. Each `code` of the HTTP API has a class.

/** @import { HttpResponse } from './connection.js' */
/** @import { Job } from './job.js' */

/** Base class of all errors of this package. */
export class JobqError extends Error {
  get name() {
    return this.constructor.name
  }
}

/** The daemon didn't respond: it doesn't run, or the network is down. */
export class ConnectionFailed extends JobqError {}

/** The job has not ended in time. It goes on. */
export class WaitTimeout extends JobqError {}

/** The job that was waited for is dead or was cancelled. */
export class JobFailed extends JobqError {
  /** @param {Job} job */
  constructor(job) {
    super(`job ${job.id} is ${job.status}: ${job.error}`)
    this.job = job
  }
}

/** Nobody waits for the result of a handler any more. The `reason` of the `signal` of its job. */
export class JobCancelled extends JobqError {
  /** @param {'cancelled' | 'timed_out' | 'lost' | 'stopping'} reason */
  constructor(reason) {
    super(`the job should stop: ${reason}`)
    /** `lost`: the job runs again elsewhere. `stopping`: the worker stops, and the job runs again later. */
    this.reason = reason
  }
}

/**
 * @typedef {object} Problem
 * @property {string} [code]
 * @property {string} [detail]
 * @property {string | null} [hint]
 * @property {{ index: number, detail: string }[]} [errors]
 */

/** The daemon refused the request. */
export class ApiError extends JobqError {
  /**
   * @param {number} status
   * @param {Problem} problem
   * @param {number | null} retryAfter
   */
  constructor(status, problem, retryAfter) {
    const detail = problem.detail ?? `HTTP status ${status}`
    const items = (problem.errors ?? []).map((item) => `\n  job ${item.index}: ${item.detail}`)
    super(`${detail}${items.join('')}${problem.hint ? ` (${problem.hint})` : ''}`)
    this.status = status
    this.code = problem.code ?? ''
    this.detail = detail
    this.hint = problem.hint ?? null
    /** Of many jobs, those that are wrong. `index` is from 0. */
    this.errors = problem.errors ?? []
    /** Milliseconds until it is worth trying again. */
    this.retryAfter = retryAfter
  }
}

/** A field or a value is wrong; the message names it. */
export class BadRequest extends ApiError {}
/** The token is missing or unknown. */
export class Unauthorized extends ApiError {}
/** The token doesn't allow this, or the daemon isn't known by the name in the URL. */
export class Forbidden extends ApiError {}
/** There is no such job or type. */
export class NotFound extends ApiError {}
/** The state of the job forbids it. */
export class WrongState extends ApiError {}
/** The idempotency key was used for another request. */
export class KeyConflict extends ApiError {}
/** The attempt is over: its job was cancelled, has timed out, or runs elsewhere. */
export class LeaseLost extends ApiError {}
/** The payload or the result is too long. */
export class TooLarge extends ApiError {}
/** Too many jobs wait; see `retryAfter`. */
export class TooManyRequests extends ApiError {}
/** Not now: the daemon is stopping, its disk is full, or its database has failed; see `retryAfter`. */
export class Unavailable extends ApiError {}

/** @type {Record<string, typeof ApiError>} */
const BY_CODE = {
  bad_request: BadRequest,
  unauthorized: Unauthorized,
  forbidden: Forbidden,
  not_found: NotFound,
  wrong_state: WrongState,
  key_conflict: KeyConflict,
  lease_lost: LeaseLost,
  too_large: TooLarge,
  too_many_requests: TooManyRequests,
  timeout: Unavailable,
}

/**
 * The error of a response. A proxy may respond with something other than JSON.
 * @param {HttpResponse} response
 */
export function apiError({ status, retryAfter, text }) {
  /** @type {Problem} */
  let problem = {}
  try {
    problem = JSON.parse(text) ?? {}
  } catch {}
  const Kind = BY_CODE[problem.code ?? ''] ?? (status >= 500 ? Unavailable : ApiError)
  return new Kind(status, problem, /^\d+$/.test(retryAfter ?? '') ? Number(retryAfter) * 1000 : null)
}

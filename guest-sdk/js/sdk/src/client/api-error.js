// Chooses the class of the error for a response.

import * as errors from '../errors.js'

/** @type {Record<string, typeof errors.ApiError>} */
const BY_CODE = {
  bad_request: errors.BadRequest,
  unauthorized: errors.Unauthorized,
  forbidden: errors.Forbidden,
  over_ceiling: errors.OverCeiling,
  not_found: errors.NotFound,
  wrong_state: errors.WrongState,
  job_finished: errors.JobFinished,
  conflicting_signal: errors.ConflictingSignal,
  signal_timed_out: errors.SignalTooLate,
  too_many_signals: errors.TooManySignals,
  ambiguous_signal: errors.WrongState,
  suspended: errors.WrongState,
  key_conflict: errors.KeyConflict,
  lease_lost: errors.LeaseLost,
  invalid_code: errors.InvalidCode,
  no_secret_key: errors.NoSecretKey,
  precondition_failed: errors.PreconditionFailed,
  database_locked: errors.DatabaseLocked,
}

/** These statuses mean the same when a proxy sends them. @type {Record<number, typeof errors.ApiError>} */
const BY_STATUS = { 408: errors.Unavailable, 413: errors.TooLarge, 429: errors.TooManyRequests }

/**
 * Creates the error for a status and the body that came with it.
 * @param {number} status
 * @param {any} body
 * @param {number | null} [retryAfter]
 */
export function apiError(status, body, retryAfter) {
  /** @type {errors.Problem} */
  const problem = typeof body?.code === 'string' && typeof body.detail === 'string' ? body : {}
  const fallback = status >= 500 ? errors.Unavailable : errors.ApiError
  const Kind = BY_CODE[problem.code ?? ''] ?? BY_STATUS[status] ?? fallback
  return new Kind(status, problem, retryAfter)
}

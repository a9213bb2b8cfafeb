// The requests that make a job wait, and what their responses mean to the handler.

import { milliseconds } from '../duration.js'
import { decode } from '../json.js'
import { SignalTimeout } from './outcomes.js'

/** @import { Duration } from '../duration.js' */
/** @import { WaitRequest } from './workflow/environment.js' */

/**
 * How an awaited job has ended.
 * @template [Result=any]
 * @typedef {object} FinishedJob
 * @property {string} id
 * @property {'completed' | 'dead' | 'cancelled'} status
 * @property {Result | null} result `null` unless the job has completed
 * @property {string | null} error why the job is dead or cancelled, if that is known
 */

/**
 * @typedef {object} Wait
 * @property {WaitRequest} request
 * @property {(response: any) => any} read returns or throws what the handler gets once the wait is over
 */

/** @type {(name: string, duration: Duration) => Wait} */
export const sleep = (name, duration) => ({
  request: { name, for_ms: milliseconds(duration) },
  read: () => undefined,
})

/** @type {(name: string, timeout: Duration | undefined) => Wait} */
export const forSignal = (name, timeout) => ({
  request: { name, timeout_ms: timeout === undefined ? undefined : milliseconds(timeout) },
  read({ value }) {
    if (value === null) throw new SignalTimeout(name)
    return decode(value)
  },
})

/** @type {(name: string, ids: readonly string[]) => Wait} */
export function forJobs(name, ids) {
  if (!Array.isArray(ids) || !ids.every((id) => typeof id === 'string')) {
    throw new TypeError('expected a name and an array of job ids: call `job.waitForJobs(name, ids)`')
  }
  /** @type {(job: any) => FinishedJob} */
  const finished = ({ id, status, result, error }) => ({ id, status, result: decode(result ?? 'null'), error })
  return { request: { name, ids: [...ids] }, read: ({ jobs }) => jobs.map(finished) }
}

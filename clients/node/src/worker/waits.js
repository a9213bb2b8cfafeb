// The requests that make a job wait, and what their responses mean to the handler.

import { milliseconds } from '../duration.js'
import { decode } from '../json.js'
import { SignalTimeout } from './outcomes.js'

/** @import { Duration } from '../duration.js' */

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
 * @property {string} name
 * @property {{ for_ms?: number, timeout_ms?: number, ids?: string[] }} fields
 * @property {(response: any) => any} outcome returns or throws what the handler gets if it isn't suspended
 */

/** @type {(name: string, duration: Duration) => Wait} */
export const sleep = (name, duration) => ({
  name,
  fields: { for_ms: milliseconds(duration) },
  outcome: () => undefined,
})

/** @type {(name: string, timeout: Duration | undefined) => Wait} */
export const forSignal = (name, timeout) => ({
  name,
  fields: timeout === undefined ? {} : { timeout_ms: milliseconds(timeout) },
  outcome({ value }) {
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
  return { name, fields: { ids: [...ids] }, outcome: ({ jobs }) => jobs.map(finished) }
}

import { milliseconds } from './duration.js'

/** @import { Duration } from './duration.js' */

/**
 * The options of a new job. Without one, the settings of its type apply.
 * @typedef {object} JobOptions
 * @property {Duration} [in] start this much later
 * @property {Date} [at] start at this time
 * @property {number} [priority] higher runs first: -32768 to 32767
 * @property {number} [maxAttempts]
 * @property {Duration} [timeout] time limit of each attempt
 * @property {string} [key] unique key: while an unfinished job of this type holds it, nothing is added
 * @property {boolean} [replace] take the place of the job that waits with this key
 * @property {Duration} [maxWait] with `replace`: start at the latest this long after the job was first enqueued
 * @property {Duration} [uniqueFor] hold the key this long, even if the job completes before
 * @property {string} [group] jobs of a type take turns by group
 * @property {Record<string, string>} [tags] names with values, by which the job can be found
 * @property {Duration} [startWithin] cancel the job if it hasn't started this long after it is due
 * @property {string[]} [after] start when the jobs with these ids have completed
 * @property {string[]} [afterSettled] start when the jobs with these ids have ended, however they did
 * @property {string} [traceparent] continue this trace (W3C Trace Context)
 */

/**
 * One of many jobs. Later ones can refer to its `ref` in `after` and `afterSettled`.
 * @typedef {JobOptions & { type: string, payload?: unknown, ref?: string }} NewJob
 */

/** @type {Record<string, string>} */
const NAMES = {
  type: 'type',
  payload: 'payload',
  ref: 'ref',
  in: 'in',
  at: 'at',
  priority: 'priority',
  maxAttempts: 'max_attempts',
  timeout: 'timeout',
  key: 'key',
  replace: 'replace',
  maxWait: 'max_wait',
  uniqueFor: 'unique_for',
  group: 'group',
  tags: 'tags',
  startWithin: 'start_within',
  after: 'after',
  afterSettled: 'after_settled',
  traceparent: 'traceparent',
}

const DURATIONS = new Set(['in', 'timeout', 'maxWait', 'uniqueFor', 'startWithin'])

/**
 * The job as the daemon expects it.
 * @param {NewJob} job
 */
export function fieldsOf(job) {
  /** @type {Record<string, unknown>} */
  const fields = {}
  for (const [name, value] of Object.entries(job)) {
    if (!Object.hasOwn(NAMES, name)) throw new TypeError(`a job has no option ${name}`)
    if (value === undefined) continue
    fields[NAMES[name]] = DURATIONS.has(name) ? `${milliseconds(/** @type {Duration} */ (value))}ms` : value
  }
  return fields
}

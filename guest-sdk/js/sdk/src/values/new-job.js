import { milliseconds } from './duration.js'
import { encode } from './json.js'
import { checkOptions } from './options.js'

/** @import { Duration } from './duration.js' */

/**
 * Options for a new job. Omitted options default to the job type's settings.
 * @typedef {object} JobOptions
 * @property {Duration} [in] start after this delay
 * @property {Date} [at] start at this time
 * @property {number} [priority] higher runs first: -32768 to 32767
 * @property {number} [maxAttempts]
 * @property {Duration} [timeout] time limit of each attempt
 * @property {string} [key] unique key: while an unfinished job of this type holds it, nothing is added
 * @property {boolean} [replace] replace the waiting job that holds the key
 * @property {Duration} [maxWait] with `replace`: start no later than this long after the job was first enqueued
 * @property {Duration} [uniqueFor] hold the key for this long, even if the job completes sooner
 * @property {string} [group] a type's groups are served round-robin
 * @property {Record<string, string>} [tags] name-value pairs that you can filter jobs by
 * @property {Duration} [startWithin] cancel the job if it hasn't started this long after it is due
 * @property {string[]} [after] start when the jobs with these ids have completed
 * @property {string[]} [afterSettled] start when the jobs with these ids have finished, whatever the outcome
 * @property {string} [traceparent] continue this trace (W3C Trace Context)
 */

/** The name of each option in the HTTP API. @type {Record<string, string>} */
const FIELDS = {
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

const OPTIONS = Object.keys(FIELDS)

/** One of several jobs can have a `ref`, by which the later ones name it. */
const OPTIONS_IN_LIST = ['ref', ...OPTIONS]

const DURATIONS = new Set(['in', 'timeout', 'maxWait', 'uniqueFor', 'startWithin'])

/** A new job, encoded at the time of the call, so that the caller is free to change the payload afterwards. */
export class EncodedJob {
  /**
   * @param {string} type
   * @param {unknown} payload
   * @param {JobOptions & { ref?: string }} options
   * @param {number} [index] its position among several jobs
   * @throws {TypeError} if an option is unknown, or a value can't be encoded
   */
  constructor(type, payload = {}, options = {}, index) {
    if (typeof type !== 'string') throw new TypeError('the job type must be a string: call `enqueue(type, payload)`')
    checkOptions('a job', options, index === undefined ? OPTIONS : OPTIONS_IN_LIST)
    this.type = type
    this.payload = encode(payload, index === undefined ? 'payload' : `jobs[${index}].payload`)
    this.options = { ...options }
    /** The options as the HTTP API expects them. @type {Record<string, unknown>} */
    this.fields = {}
    for (const [name, value] of Object.entries(options)) {
      if (value === undefined) continue
      const isDuration = DURATIONS.has(name)
      this.fields[FIELDS[name] ?? name] = isDuration ? `${milliseconds(/** @type {Duration} */ (value))}ms` : value
    }
    /** The job as the HTTP API expects it. */
    this.json = `${encode({ type, ...this.fields }, 'job').slice(0, -1)},"payload":${this.payload}}`
  }

  /** The ids or refs of the jobs that it waits for. */
  get parents() {
    const { after, afterSettled } = this.options
    if (!after && !afterSettled) return []
    return [...(after ?? []), ...(afterSettled ?? [])].map((name) => ({ name, anyEnd: !after?.includes(name) }))
  }
}

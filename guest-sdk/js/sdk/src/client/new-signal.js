import { encode } from '../values/json.js'
import { isText } from '../values/validate.js'
import { refusal } from './refusals.js'

/** @import { JobType } from '../handler/types.js' */

/**
 * The id of a job, or the type and unique key of an unfinished one.
 * @typedef {string | { type: JobType, key: string }} SignalTarget
 */

/**
 * The outcome of sending a signal.
 * @typedef {object} SentSignal
 * @property {string} id the job's id
 * @property {string} name
 * @property {boolean} duplicate whether the job already had this signal, with the same value
 */

const MAX_NAME_BYTES = 128
const MAX_VALUE_BYTES = 256 * 1024

/** A signal, validated and encoded at the time of the call. */
export class NewSignal {
  /**
   * @param {SignalTarget} job
   * @param {string} name
   * @param {unknown} value
   * @throws {TypeError} if `job` doesn't name a job, or the value can't be encoded
   */
  constructor(job, name, value) {
    /** @type {SignalTarget} */
    this.job = typeof job === 'string' ? job : { type: job?.type, key: job?.key }
    const target = typeof this.job === 'string' ? { id: this.job } : this.job
    if (!Object.values(target).every((text) => isText(text, Infinity))) {
      throw new TypeError('expected the id of a job or `{ type, key }`: call `sendSignal(job, name, value)`')
    }
    if (!isText(name, MAX_NAME_BYTES)) {
      const rule = `a string of 1 to ${MAX_NAME_BYTES} bytes without NUL`
      throw refusal(400, 'bad_request', `the name of the signal is not valid: expected ${rule}`)
    }
    this.name = name
    /** As JSON. */
    this.value = encode(value, 'value')
    if (Buffer.byteLength(this.value) > MAX_VALUE_BYTES) {
      const remedy = 'store the data elsewhere, and send a reference'
      throw refusal(413, 'too_large', `the value of the signal is larger than ${MAX_VALUE_BYTES} bytes: ${remedy}`)
    }
    /** The signal as the HTTP API expects it. */
    this.json = `${encode({ ...target, name }, 'signal').slice(0, -1)},"value":${this.value}}`
  }
}

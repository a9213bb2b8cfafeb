// The daemon's rules for new jobs, as far as they don't depend on its settings.

import { milliseconds } from './duration.js'

/** @import { EncodedJob } from './new-job.js' */

const NAME = /^[\w.-]{1,64}$/
const NAME_RULE = '1 to 64 of the characters A-Z a-z 0-9 _ . -'
const TRACEPARENT = /^(?!ff)[\da-f]{2}-(?!0{32})[\da-f]{32}-(?!0{16})[\da-f]{16}-[\da-f]{2}$/

/**
 * A database would store a lone surrogate as other characters.
 * @type {(value: unknown, bytes: number) => boolean}
 */
export const isText = (value, bytes) =>
  typeof value === 'string' &&
  value !== '' &&
  value.isWellFormed() &&
  Buffer.byteLength(value) <= bytes &&
  !value.includes('\0')

/** @type {(value: any, min: number, max: number) => boolean} */
const isInteger = (value, min, max) => Number.isInteger(value) && value >= min && value <= max

/** @param {unknown} ids */
const areIds = (ids) => Array.isArray(ids) && ids.every((id) => isText(id, 255))

/** @param {object} tags */
const areTags = (tags) =>
  typeof tags === 'object' &&
  !Array.isArray(tags) &&
  Object.keys(tags).length <= 32 &&
  Object.entries(tags).every(
    ([name, value]) => value === undefined || (NAME.test(name) && name !== 'jobq.hook' && isText(value, 255)),
  )

/** For each option, a check and what it expects. @type {Record<string, [(value: any) => boolean, string]>} */
const RULES = {
  at: [(at) => at instanceof Date, 'a Date'],
  priority: [(priority) => isInteger(priority, -32_768, 32_767), 'an integer from -32768 to 32767'],
  maxAttempts: [(count) => isInteger(count, 1, 2 ** 32 - 1), 'an integer of at least 1'],
  timeout: [(timeout) => milliseconds(timeout) >= 1, 'at least 1ms'],
  startWithin: [(within) => milliseconds(within) >= 1000, 'at least 1s'],
  key: [(key) => isText(key, 1024), 'a string of 1 to 1024 bytes without NUL'],
  group: [(group) => isText(group, 255), 'a string of 1 to 255 bytes without NUL'],
  replace: [(replace) => typeof replace === 'boolean', 'a boolean'],
  tags: [areTags, `up to 32 strings of 1 to 255 bytes, named with ${NAME_RULE} (\`jobq.hook\` is reserved)`],
  after: [areIds, 'an array of job ids'],
  afterSettled: [areIds, 'an array of job ids'],
  traceparent: [(text) => TRACEPARENT.test(text), 'a W3C `traceparent` header'],
}

/**
 * Returns why the daemon would refuse a job, if it would.
 * @param {EncodedJob} job
 */
export function problemOf({ type, options, parents }) {
  if (!NAME.test(type)) return `\`${type}\` is not a job type: expected ${NAME_RULE}`
  for (const [name, value] of Object.entries(options)) {
    if (value != null && RULES[name]?.[0](value) === false) {
      return `\`${name}\` is not valid: expected ${RULES[name][1]}`
    }
  }
  if (options.at != null && options.in != null) return '`at` and `in` cannot be used together'
  if (options.key == null && options.uniqueFor != null) return '`uniqueFor` needs a `key`'
  if (options.key == null && options.replace) return '`replace` needs a `key`'
  if (!options.replace && options.maxWait != null) return '`maxWait` needs `replace`'
  if (options.replace && parents.length > 0) return '`replace` and `after` cannot be used together'
}

// Follow-up jobs. The options are those of the Node client.

import { milliseconds } from './duration.js'
import { stringifyJson } from './json.js'

const duration = (value) => `${milliseconds(value)}ms`
const unchanged = (value) => value

/** The options that `new-job` has no field for: the host's name for each, and how its value is written. */
const JSON_OPTIONS = {
  timeout: ['timeout', duration],
  replace: ['replace', unchanged],
  maxWait: ['max_wait', duration],
  uniqueFor: ['unique_for', duration],
  group: ['group', unchanged],
  tags: ['tags', unchanged],
  startWithin: ['start_within', duration],
  after: ['after', unchanged],
  afterSettled: ['after_settled', unchanged],
  traceparent: ['traceparent', unchanged],
}

/** Enqueues a job that belongs to `step`, or to the attempt if that is null. Returns the job's id. */
export function enqueue(host, step, type, payload = {}, options = {}) {
  if (typeof type !== 'string') {
    throw new TypeError('the job type must be a string: call `ctx.enqueue(type, payload, options)`')
  }
  const json = stringifyJson(payload)
  if (json === undefined) throw new TypeError('the payload of a follow-up job cannot be written as JSON')
  const { in: delay, at, priority, maxAttempts, key, ...others } = options
  if (key !== undefined && typeof key !== 'string') throw new TypeError('the option `key` must be a string')
  const job = {
    jobType: type.toWellFormed(),
    payload: json,
    priority: integer('priority', priority, -32_768, 32_767),
    delayMs: delayMs(delay, at),
    maxAttempts: integer('maxAttempts', maxAttempts, 1, 2 ** 31 - 1),
    uniqueKey: key?.toWellFormed() ?? null,
  }
  try {
    return host.enqueueIn(step, job, jsonOptions(others))
  } catch (error) {
    const { tag, val } = error.payload ?? {}
    if (tag === undefined) throw error
    throw Object.assign(new Error(val), { name: 'Refused', tag })
  }
}

function jsonOptions(options) {
  const fields = {}
  for (const [name, value] of Object.entries(options)) {
    if (!Object.hasOwn(JSON_OPTIONS, name)) throw new TypeError(`a job has no option ${name}`)
    const [field, write] = JSON_OPTIONS[name]
    if (value !== undefined) fields[field] = write(value)
  }
  return JSON.stringify(fields)
}

function delayMs(delay, at) {
  if (at === undefined) return delay === undefined ? null : BigInt(milliseconds(delay))
  if (delay !== undefined) throw new TypeError('the options `in` and `at` cannot be used together')
  if (!(at instanceof Date) || Number.isNaN(at.getTime())) throw new TypeError('the option `at` must be a valid Date')
  return BigInt(milliseconds(at - Date.now()))
}

function integer(name, value, min, max) {
  if (value === undefined) return null
  if (Number.isInteger(value) && value >= min && value <= max) return value
  throw new TypeError(`the option \`${name}\` must be an integer from ${min} to ${max}`)
}

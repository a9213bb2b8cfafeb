// Schedules, which enqueue recurring jobs.

import { milliseconds } from '../values/duration.js'
import { pathTo } from './http/api.js'
import { decode, encode } from '../values/json.js'
import { checkOptions } from '../values/options.js'

/** @import { Duration } from '../values/duration.js' */
/** @import { Api } from './http/api.js' */

/**
 * When a schedule enqueues its jobs. Either `cron` or `every` is required.
 * @typedef {object} ScheduleOptions
 * @property {string} [cron] a cron expression, such as `0 3 * * *`
 * @property {Duration} [every] an interval
 * @property {string} [zone] the time zone of `cron`, such as `Europe/Madrid`; default: UTC
 * @property {'last' | 'all' | 'skip'} [missed] which missed occurrences are enqueued; default: `last`
 * @property {'allow' | 'skip'} [overlap] whether a job is enqueued while an earlier one is unfinished; default: `allow`
 * @property {Duration} [jitter] the maximum random delay of each job
 */

/**
 * A schedule as returned by the daemon.
 * @typedef {object} Schedule
 * @property {string} name
 * @property {string} type
 * @property {any} payload
 * @property {Date[]} upcoming the next five occurrences; empty if the schedule is paused
 * @property {any} raw the full response, including `cron`, `every_ms`, `zone` and `paused_at`
 */

/**
 * Retries are safe, because they store and return the same schedule.
 * @param {Api} api
 * @param {string} name
 * @param {string} type
 * @param {unknown} payload
 * @param {ScheduleOptions} options
 * @returns {Promise<Schedule>}
 */
export async function setSchedule(api, name, type, payload, options) {
  checkOptions('a schedule', options, ['cron', 'every', 'zone', 'missed', 'overlap', 'jitter'])
  const fields = { ...options, type, payload, every: textOf(options.every), jitter: textOf(options.jitter) }
  const request = { method: 'PUT', path: pathOf(name), body: encode(fields, 'schedule'), isExpected: isSchedule }
  const raw = await api.retry((timeout) => api.send(request, timeout))
  const upcoming = raw.upcoming.map((/** @type {string} */ instant) => new Date(instant))
  return { name: raw.name, type: raw.type, payload: decode(raw.payload), upcoming, raw }
}

/**
 * @param {Api} api
 * @param {string} name
 */
export async function deleteSchedule(api, name) {
  await api.delete(pathOf(name))
}

/** @param {string} name */
const pathOf = (name) => pathTo('schedules', name, 'the name of a schedule')

/** @param {Duration | undefined} duration */
const textOf = (duration) => (duration == null ? undefined : `${milliseconds(duration)}ms`)

/** @param {any} body */
const isSchedule = (body) => Array.isArray(body?.upcoming)

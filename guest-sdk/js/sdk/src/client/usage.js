import { checkOptions } from '../values/options.js'

/** @import { Api } from './http/api.js' */

/**
 * @typedef {object} UsageOptions
 * @property {string} [since] the first day in UTC, such as `2026-12-01`; default: 30 days before `until`
 * @property {string} [until] the last day; default: today
 * @property {string} [type] a job type, or a pattern such as `acme.*`
 */

/**
 * What the attempts of one job type have consumed on one day. An attempt counts on the day on which it ends.
 * @typedef {object} Usage
 * @property {string} day in UTC, such as `2026-12-01`
 * @property {string} type
 * @property {number} attempts the number of attempts, with any outcome
 * @property {number} runMs their total duration, which doesn't include attempts that were lost with their daemon
 * @property {number} fuel
 */

/**
 * Reads every page of the usage.
 * @param {Api} api
 * @param {UsageOptions} options
 * @returns {Promise<Usage[]>}
 */
export async function readUsage(api, options) {
  checkOptions('`usage`', options, ['since', 'until', 'type'])
  const query = new URLSearchParams(Object.entries(options).filter(([, value]) => value !== undefined))
  const entries = []
  while (true) {
    const page = await api.get(`/v1/usage?${query}`, (body) => Array.isArray(body?.usage))
    for (const { day, type, attempts, run_ms, fuel } of page.usage) {
      entries.push({ day, type, attempts, runMs: run_ms, fuel })
    }
    if (!page.next) return entries
    query.set('since', page.next)
  }
}

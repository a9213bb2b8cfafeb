import { decode } from '../values/json.js'

/**
 * The state of a job.
 * @template [Result=any]
 * @typedef {object} Job
 * @property {string} id
 * @property {string} type
 * @property {'pending' | 'running' | 'completed' | 'failed' | 'dead' | 'cancelled'} status
 * @property {any} payload
 * @property {Result} result `null` until the job has completed
 * @property {string | null} error
 * @property {number} priority
 * @property {number} attempts the number of attempts that have ended
 * @property {number | null} maxAttempts `null` if the job type's setting applies
 * @property {Date} createdAt
 * @property {Date} scheduledAt
 * @property {Date | null} startedAt
 * @property {Date | null} completedAt
 * @property {string | null} key
 * @property {string | null} group
 * @property {Record<string, string>} tags
 * @property {{ percent: number, message: string | null } | null} progress
 * @property {any} raw the full response, including `attempts_log`, `changes`, `parents` and `children`
 */

/**
 * @param {any} raw
 * @returns {Job}
 */
export function jobOf(raw) {
  return {
    id: raw.id,
    type: raw.type,
    status: raw.status,
    payload: valueOf(raw.payload),
    result: valueOf(raw.result),
    error: raw.error,
    priority: raw.priority,
    attempts: raw.attempts,
    maxAttempts: raw.max_attempts,
    createdAt: new Date(raw.created_at),
    scheduledAt: new Date(raw.scheduled_at),
    startedAt: raw.started_at && new Date(raw.started_at),
    completedAt: raw.completed_at && new Date(raw.completed_at),
    key: raw.unique_key,
    group: raw.group_key,
    tags: raw.tags ?? {},
    progress: raw.progress,
    raw,
  }
}

/**
 * Parses a payload or result. Handlers in other languages may return empty text, which is `null`, or other text that
 * isn't JSON, which is returned unchanged.
 * @param {string | null} text
 */
function valueOf(text) {
  try {
    return text ? decode(text) : null
  } catch {
    return text
  }
}

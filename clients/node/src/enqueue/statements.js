// The SQL that enqueues jobs. It is written as generators that yield statements and receive their rows, so that
// synchronous and asynchronous drivers share it.

import { milliseconds } from '../duration.js'
import { JobqError } from '../errors.js'
import { refusal } from './validate.js'

/** @import { EncodedJob, Enqueued } from './new-job.js' */

/** @typedef {{ text: string, values: unknown[] }} Statement with `?` for each value */
/**
 * @template Result
 * @typedef {Generator<Statement, Result, any[]>} Script
 */

/**
 * @typedef {object} Dialect
 * @property {string} jobs the quoted name of the table
 * @property {string} after the quoted name of the table of dependencies
 * @property {string} now the current time, in milliseconds since 1970
 * @property {(milliseconds: string) => string} time converts an expression to the type of time columns
 * @property {string} greatest the function that returns its largest argument
 * @property {string} least
 * @property {string} guard a condition without which no job is inserted
 */

/** The range of time columns, in milliseconds since 1970. */
const [EARLIEST, LATEST] = [1e12, 1e14 - 1]

/** A try fails if the holder of a key finishes between two statements. */
const MAX_TRIES = 10

export const UNFINISHED = "status IN ('pending', 'running', 'failed')"

/**
 * Adds jobs in order. A missing or failed parent is detected before the first write.
 * @param {Dialect} dialect
 * @param {EncodedJob[]} jobs
 * @returns {Script<Enqueued[]>}
 */
export function* addJobs(dialect, jobs) {
  yield* checkParents(dialect, jobs)
  /** @type {Map<string | undefined, string>} */
  const idsByRef = new Map()
  const results = []
  for (const job of jobs) {
    const result = yield* addJob(dialect, job)
    for (const { name, anyEnd } of result.added ? job.parents : []) {
      yield {
        text: `INSERT INTO ${dialect.after} (seq, parent, any_end)
          SELECT child.seq, parent.seq, ${anyEnd} FROM ${dialect.jobs} AS child, ${dialect.jobs} AS parent
          WHERE child.id = ? AND parent.id = ? ON CONFLICT DO NOTHING`,
        values: [result.id, idsByRef.get(name) ?? name],
      }
    }
    idsByRef.set(job.options.ref, result.id)
    results.push(result)
  }
  return results
}

/**
 * @param {Dialect} dialect
 * @param {EncodedJob[]} jobs
 * @returns {Script<void>}
 */
function* checkParents(dialect, jobs) {
  const refs = new Set()
  for (const job of jobs) {
    for (const { name, anyEnd } of job.parents.filter(({ name }) => !refs.has(name))) {
      const [parent] = yield { text: `SELECT status FROM ${dialect.jobs} WHERE id = ?`, values: [name] }
      if (!parent) throw refusal(404, 'not_found', `there is no job \`${name}\` to wait for: expected a full id`)
      if (!anyEnd && ['dead', 'cancelled'].includes(parent.status)) {
        const detail = `job ${name} is ${parent.status} and won't complete: retry it first, or use \`afterSettled\``
        throw refusal(409, 'wrong_state', detail)
      }
    }
    refs.add(job.options.ref)
  }
}

/**
 * @param {Dialect} dialect
 * @param {EncodedJob} job
 * @returns {Script<Enqueued>}
 */
function* addJob(dialect, job) {
  const { key } = job.options
  const holder = holderOf(dialect, job)
  const insert = insertOf(dialect, job)
  if (key != null) {
    insert.text += ` AND NOT EXISTS (${holder.text})
      ON CONFLICT (type, unique_key) WHERE unique_key IS NOT NULL AND ${UNFINISHED} DO NOTHING`
    insert.values.push(...holder.values)
  }
  for (let tries = key == null ? 1 : MAX_TRIES; tries > 0; tries--) {
    const [added] = yield { text: `${insert.text} RETURNING id`, values: insert.values }
    if (added) return { id: added.id, added: true, replaced: false }
    const [held] = key == null ? [] : yield holder
    if (held) return { id: held.id, added: false, replaced: false }
  }
  throw new JobqError("the job wasn't added: a trigger skips its row, or the holder of its key keeps changing")
}

/**
 * Finds the job that holds the key. Each half matches one partial index.
 * @param {Dialect} dialect
 * @param {EncodedJob} job
 * @returns {Statement}
 */
function holderOf({ jobs, now, time }, { type, options: { key } }) {
  const select = `SELECT id FROM ${jobs} WHERE type = ? AND unique_key = ?`
  return {
    text: `${select} AND ${UNFINISHED} UNION ALL ${select} AND status = 'completed' AND unique_until > ${time(now)}`,
    values: [type, key, type, key],
  }
}

/**
 * Names only the columns that the job sets, because a role may lack the right to insert others.
 * @param {Dialect} dialect
 * @param {EncodedJob} job
 * @returns {Statement}
 */
function insertOf({ jobs, now, time, greatest, least, guard }, { type, payload, options }) {
  const { at, timeout, startWithin, uniqueFor, tags } = options
  const due = at != null ? `${Math.max(at.getTime(), EARLIEST)}` : `${now} + ${milliseconds(options.in ?? 0)}`
  const instants = Object.entries({
    scheduled_at: (at ?? options.in) != null && due,
    start_by: startWithin != null && `${greatest}(${due}, ${now}) + ${milliseconds(startWithin)}`,
    unique_until: uniqueFor != null && `${now} + ${milliseconds(uniqueFor)}`,
  }).filter(([, instant]) => instant)
  const parameters = Object.entries({
    type,
    payload,
    priority: options.priority,
    max_attempts: options.maxAttempts,
    timeout_ms: timeout == null ? null : milliseconds(timeout),
    unique_key: options.key,
    group_key: options.group,
    tags: tags && JSON.stringify(tags) !== '{}' ? JSON.stringify(tags) : null,
    traceparent: options.traceparent,
  }).filter(([, value]) => value != null)
  const columns = [...parameters, ...instants].map(([column]) => column)
  const values = [...parameters.map(() => '?'), ...instants.map(([, at]) => time(`${least}(${at}, ${LATEST})`))]
  return {
    text: `INSERT INTO ${jobs} (${columns}) SELECT ${values} WHERE ${guard}`,
    values: parameters.map(([, value]) => value),
  }
}

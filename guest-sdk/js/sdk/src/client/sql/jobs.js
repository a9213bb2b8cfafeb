// The SQL that enqueues jobs.

import { randomUUID } from 'node:crypto'

import { JobqError } from '../../errors.js'
import { milliseconds } from '../../values/duration.js'
import { refusal } from '../refusals.js'
import { explain, transactionId } from './script.js'

/** @import { EncodedJob } from '../../values/new-job.js' */
/** @import { Enqueued } from '../client.js' */
/** @import { Statement } from './drivers.js' */
/** @import { Dialect, Script } from './script.js' */

/** The range of time columns, in milliseconds since 1970. */
const [EARLIEST, LATEST] = [1e12, 1e14 - 1]

/** A try fails if the holder of a key finishes between two statements. */
const MAX_TRIES = 10

export const UNFINISHED = "status IN ('pending', 'running', 'failed')"

/**
 * Adds jobs in order, all or none. A missing or failed parent is detected before the first write.
 *
 * It never rolls back to a savepoint, which would also undo the statements that the caller has run concurrently.
 * @param {Dialect} dialect
 * @param {EncodedJob[]} jobs
 * @returns {Script<Enqueued[]>}
 */
export function* addJobs(dialect, jobs) {
  const isOneWrite = jobs.length <= 1 && jobs.every(({ parents }) => parents.length === 0)
  try {
    if (dialect.isPostgres && !isOneWrite) return yield* addInOneTransaction(dialect, jobs)
    yield* checkParents(dialect, jobs)
    if (isOneWrite || dialect.isAtomic) return yield* addAll(dialect, jobs, 'true')
    return yield* addOrDelete(dialect, jobs)
  } catch (error) {
    const grants =
      `INSERT on the job's columns and SELECT (id, type, status, unique_key, unique_until) on ` +
      `${dialect.table()}; \`after\` also needs SELECT (seq), and INSERT on ${dialect.table('__after')}`
    throw explain(error, dialect, grants)
  }
}

/**
 * SQLite undoes only the statement that has failed, so this deletes the jobs of the earlier ones.
 * @param {Dialect} dialect
 * @param {EncodedJob[]} jobs
 * @returns {Script<Enqueued[]>}
 */
function* addOrDelete(dialect, jobs) {
  /** @type {Enqueued[]} */
  const results = []
  try {
    return yield* addAll(dialect, jobs, 'true', results)
  } catch (error) {
    try {
      for (const { id } of results.filter(({ added }) => added).reverse()) {
        yield { text: `DELETE FROM ${dialect.table()} WHERE id = ? RETURNING 1`, values: [id] }
      }
    } catch {
      yield* rollBack()
    }
    throw error
  }
}

/**
 * Ends the caller's transaction, so that its commit fails.
 * @returns {Script<void>}
 */
function* rollBack() {
  try {
    yield { text: 'ROLLBACK', returnsNothing: true }
  } catch {
    // The transaction is already gone, and the first error says why.
  }
}

/**
 * Several writes need one transaction. Without the guard, those after a ROLLBACK would commit on their own.
 *
 * A commit fails while the call has written only part of its rows: PostgreSQL runs the query of a held cursor when its
 * transaction commits, and this query fails.
 * @param {Dialect} dialect
 * @param {EncodedJob[]} jobs
 * @returns {Script<Enqueued[]>}
 */
function* addInOneTransaction(dialect, jobs) {
  const id = yield* transactionId()
  yield* checkTransaction(id)
  yield* checkParents(dialect, jobs)
  const cursor = `"jobq_${randomUUID()}"`
  const failing = "SELECT CAST(concat('jobq: a call has failed or is still running, so roll back') AS integer)"
  yield { text: `DECLARE ${cursor} CURSOR WITH HOLD FOR ${failing}` }
  let results
  try {
    results = yield* addAll(dialect, jobs, `txid_current() = ${id}`)
  } catch (error) {
    // After an error of the database, the transaction accepts no more statements.
    if (error instanceof JobqError) yield* checkTransaction(id)
    throw error
  }
  yield* checkTransaction(id)
  yield { text: `CLOSE ${cursor}` }
  return results
}

/**
 * @param {string} id
 * @returns {Script<void>}
 */
function* checkTransaction(id) {
  if ((yield* transactionId()) === id) return
  throw new TypeError(
    'several jobs, or a job with parents, need an open transaction on `connection`: ' +
      'run BEGIN first, and await the call before COMMIT or ROLLBACK',
  )
}

/**
 * @param {Dialect} dialect
 * @param {EncodedJob[]} jobs
 * @param {string} guard a condition without which no job is inserted
 * @param {Enqueued[]} [results] gets the outcome of each job as soon as its row is written
 * @returns {Script<Enqueued[]>}
 */
function* addAll(dialect, jobs, guard, results = []) {
  /** @type {Map<string | undefined, string>} */
  const idsByRef = new Map()
  for (const job of jobs) {
    const result = yield* addJob(dialect, job, guard)
    results.push(result)
    for (const { name, anyEnd } of result.added ? job.parents : []) {
      yield {
        text: `INSERT INTO ${dialect.table('__after')} (seq, parent, any_end)
          SELECT child.seq, parent.seq, ${anyEnd} FROM ${dialect.table()} AS child, ${dialect.table()} AS parent
          WHERE child.id = ? AND parent.id = ? ON CONFLICT DO NOTHING RETURNING 1`,
        values: [result.id, idsByRef.get(name) ?? name],
      }
    }
    idsByRef.set(job.options.ref, result.id)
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
      const [parent] = yield { text: `SELECT status FROM ${dialect.table()} WHERE id = ?`, values: [name] }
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
 * @param {string} guard
 * @returns {Script<Enqueued>}
 */
function* addJob(dialect, job, guard) {
  const { key } = job.options
  const holder = holderOf(dialect, job)
  const insert = insertOf(dialect, job)
  insert.text += ` WHERE ${guard}`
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
 * @returns {Statement & { values: unknown[] }}
 */
function holderOf({ table, now, time }, { type, options: { key } }) {
  const select = `SELECT id FROM ${table()} WHERE type = ? AND unique_key = ?`
  return {
    text: `${select} AND ${UNFINISHED} UNION ALL ${select} AND status = 'completed' AND unique_until > ${time(now)}`,
    values: [type, key, type, key],
  }
}

/**
 * Names only the columns that the job sets, because a role may lack the right to insert others.
 * @param {Dialect} dialect
 * @param {EncodedJob} job
 * @returns {Statement & { values: unknown[] }}
 */
function insertOf({ table, now, time, greatest, least }, { type, payload, options }) {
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
    text: `INSERT INTO ${table()} (${columns}) SELECT ${values}`,
    values: parameters.map(([, value]) => value),
  }
}

// The SQL that enqueues jobs.

import { randomUUID, randomUUIDv7 } from 'node:crypto'

import { JobqError } from '../../errors.js'
import { milliseconds } from '../../values/duration.js'
import { refusal } from '../refusals.js'
import { databaseError, explain, transactionId } from './script.js'
import { insertBatch } from './sqlite-batch.js'
import { lock } from './sqlite.js'

/** @import { EncodedJob } from '../../values/new-job.js' */
/** @import { Enqueued } from '../client.js' */
/** @import { Statement } from './drivers.js' */
/** @import { Dialect, Script } from './script.js' */
/** @import { Row } from './sqlite-batch.js' */

/**
 * The SQL expression for each column that a job sets.
 * @typedef {Record<string, Required<Pick<Statement, 'text' | 'values'>>>} Columns
 */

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
    if (!isOneWrite && !dialect.isAtomic) return yield* addInOneStatement(dialect, jobs)
    yield* checkParents(dialect, jobs)
    return yield* addAll(dialect, jobs, 'true')
  } catch (error) {
    const grants =
      `INSERT on the job's columns and SELECT (id, type, status, unique_key, unique_until) on ` +
      `${dialect.table()}; \`after\` also needs SELECT (seq), and INSERT on ${dialect.table('__after')}`
    throw explain(error, dialect, grants)
  }
}

/**
 * An ORM on SQLite can commit between any two statements, so this reads all that it needs first, and writes once.
 * @param {Dialect} dialect
 * @param {EncodedJob[]} jobs
 * @returns {Script<Enqueued[]>}
 */
function* addInOneStatement(dialect, jobs) {
  yield* lock(dialect)
  yield* checkParents(dialect, jobs)
  let plan = yield* planRows(dialect, jobs)
  while (plan.rows.length > 0) {
    try {
      yield* insertBatch(dialect, plan.rows)
      break
    } catch (error) {
      if (!/UNIQUE constraint failed: \w+\.unique_key/.test(databaseError(error).message)) throw error
      // Another task of this transaction has taken a key since it was read.
      const next = yield* planRows(dialect, jobs)
      if (next.rows.length >= plan.rows.length) throw error
      plan = next
    }
  }
  return plan.results
}

/**
 * Finds the holder of each key, and gives the other jobs an id. It writes nothing.
 * @param {Dialect} dialect
 * @param {EncodedJob[]} jobs
 * @returns {Script<{ rows: Row[], results: Enqueued[] }>}
 */
function* planRows(dialect, jobs) {
  /** @type {Row[]} */
  const rows = []
  /** @type {Enqueued[]} */
  const results = []
  /** @type {Map<string | undefined, string>} */
  const idsByRef = new Map()
  /** @type {Map<string, string>} */
  const idsByKey = new Map()
  for (const job of jobs) {
    const newId = randomUUIDv7()
    /** @type {string} */
    let id = newId
    if (job.options.key != null) {
      const key = `${job.type} ${job.options.key}`
      id = idsByKey.get(key) ?? (yield holderOf(dialect, job))[0]?.id ?? newId
      idsByKey.set(key, id)
    }
    const added = id === newId
    if (added) {
      const parents = job.parents.map(({ name, anyEnd }) => ({ id: idsByRef.get(name) ?? name, anyEnd }))
      rows.push({ id, columns: columnsOf(dialect, job), parents })
    }
    results.push({ id, added, replaced: false })
    idsByRef.set(job.options.ref, id)
  }
  return { rows, results }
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
 * @returns {Script<Enqueued[]>}
 */
function* addAll(dialect, jobs, guard) {
  /** @type {Enqueued[]} */
  const results = []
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
  const columns = columnsOf(dialect, job)
  const expressions = Object.values(columns)
  const insert = {
    text: `INSERT INTO ${dialect.table()} (${Object.keys(columns)})
      SELECT ${expressions.map(({ text }) => text)} WHERE ${guard}`,
    values: expressions.flatMap(({ values }) => values),
  }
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
 * @returns {Columns}
 */
function columnsOf({ table, now, time, greatest, least }, { type, payload, options }) {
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
  return Object.fromEntries([
    ...parameters.map(([column, value]) => [column, { text: '?', values: [value] }]),
    ...instants.map(([column, at]) => [column, { text: time(`${least}(${at}, ${LATEST})`), values: [] }]),
  ])
}

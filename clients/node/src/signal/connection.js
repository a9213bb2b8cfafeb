// Sends signals on the application's own database connection.

import { explainPostgresError, explainSqliteError, transactionId } from '../enqueue/connection.js'
import { UNFINISHED } from '../enqueue/statements.js'
import { refusal } from '../enqueue/validate.js'

/** @import { PgConnection, Queue, SqliteConnection } from '../enqueue/connection.js' */
/** @import { NewSignal, SentSignal } from './new-signal.js' */

/** A part of each message of the table's trigger, and the daemon's response in that case. */
const REFUSALS = /** @type {const} */ ([
  ['there is no such job', 404, 'not_found', 'with `connection`, ids must be given in full'],
  ['the job has finished', 409, 'job_finished', 'only unfinished and dead jobs accept signals'],
  ['has timed out', 409, 'signal_timed_out', 'the job continues without it'],
  ['too many signals', 409, 'too_many_signals', 'the limit is 100 per job'],
])

/**
 * @param {SqliteConnection} database
 * @param {Queue} queue
 * @param {NewSignal} signal
 * @returns {SentSignal}
 */
export function signalOnSqlite(database, { table }, { job, name, value }) {
  const jobs = `"${table}"`
  const signals = `"${table}__signals"`
  const holder = holderOf(jobs, `"${table}__steps"`, signals, ['?', '?', '?', `${Date.now()}`])
  const parameters = (/** @type {any} */ { type, key }) => [name, type, key, type, key]
  const run = () => {
    const id = typeof job === 'string' ? job : idOf(job, name, database.prepare(holder).all(...parameters(job)))
    const rows = database.prepare(insertOf(jobs, signals, ['?', '?', '?'])).all(id, name, value)
    return { id, name, duplicate: rows.length === 0 }
  }
  try {
    return database.transaction(run).immediate()
  } catch (error) {
    throw refusalOf(error, name) ?? explainSqliteError(error, jobs)
  }
}

/**
 * @param {PgConnection} client
 * @param {Queue} queue
 * @param {NewSignal} signal
 * @returns {Promise<SentSignal>}
 */
export async function signalOnPostgres(client, { schema, table }, { job, name, value }) {
  const jobs = `"${schema}"."${table}"`
  const signals = `"${schema}"."${table}__signals"`
  const steps = `"${schema}"."${table}__steps"`
  const holder = holderOf(jobs, steps, signals, ['$1', '$2', '$3', 'statement_timestamp()'])
  try {
    const id =
      typeof job === 'string' ? job : idOf(job, name, (await client.query(holder, [name, job.type, job.key])).rows)
    const literals = [id, name, value].map((text) => client.escapeLiteral(text))
    const rows = await insertOnPostgres(client, insertOf(jobs, signals, literals), name)
    return { id, name, duplicate: rows.length === 0 }
  } catch (error) {
    const grants =
      `SELECT (seq, id, type, status, unique_key, next_key) on ${jobs}, ` +
      `SELECT (seq, name, waits_for, deadline, finished_at) on ${steps}, ` +
      `and SELECT (seq, name) and INSERT (seq, name, value) on ${signals}`
    throw refusalOf(error, name) ?? explainPostgresError(error, jobs, grants)
  }
}

/**
 * Runs the insert so that a refusal doesn't abort the caller's transaction.
 * @param {PgConnection} client
 * @param {string} insert
 * @param {string} name
 * @returns {Promise<unknown[]>}
 */
async function insertOnPostgres(client, insert, name) {
  if ((await transactionId(client)) !== (await transactionId(client))) return (await client.query(insert, [])).rows
  try {
    // This is a single query, so no concurrent statement of the caller can end up inside the savepoint.
    /** @type {any} */
    const results = await client.query(`SAVEPOINT jobq; ${insert}; RELEASE jobq`, [])
    return results[1].rows
  } catch (error) {
    if (refusalOf(error, name)) await client.query('ROLLBACK TO jobq; RELEASE jobq', [])
    throw error
  }
}

/**
 * Finds the holder of a key or else the latest dead job with it, and whether the signal could also be meant for the
 * holder's successor.
 * @type {(jobs: string, steps: string, signals: string, values: string[]) => string}
 */
const holderOf = (jobs, steps, signals, [name, type, key, now]) =>
  `SELECT id, EXISTS (SELECT 1 FROM ${jobs} WHERE type = job.type AND next_key = job.unique_key)
      AND NOT EXISTS (SELECT 1 FROM ${steps} AS step
        WHERE seq = job.seq AND name = ${name} AND waits_for = 'signal' AND finished_at IS NULL
          AND (deadline IS NULL OR deadline > ${now})
          AND NOT EXISTS (SELECT 1 FROM ${signals} WHERE seq = step.seq AND name = step.name)) AS is_ambiguous
    FROM ${jobs} AS job WHERE seq = coalesce(
      (SELECT seq FROM ${jobs} WHERE type = ${type} AND unique_key = ${key} AND ${UNFINISHED}),
      (SELECT max(seq + 0) FROM ${jobs} WHERE type = ${type} AND unique_key = ${key} AND status = 'dead'))`

/** Returns no row for a duplicate. @type {(jobs: string, signals: string, values: string[]) => string} */
const insertOf = (jobs, signals, [id, name, value]) =>
  `INSERT INTO ${signals} (seq, name, value) VALUES ((SELECT seq FROM ${jobs} WHERE id = ${id}), ${name}, ${value})
    ON CONFLICT DO NOTHING RETURNING 1`

/**
 * @param {{ type: string, key: string }} job
 * @param {string} name of the signal
 * @param {{ id: string, is_ambiguous: boolean | number }[]} holders
 */
function idOf({ type, key }, name, [holder]) {
  if (!holder) throw refusal(404, 'not_found', `no unfinished or dead job of type \`${type}\` has the key \`${key}\``)
  if (holder.is_ambiguous) {
    const detail = `job ${holder.id} and its successor have this key, and neither is waiting for \`${name}\``
    throw refusal(409, 'ambiguous_signal', `${detail} (send the signal again later, or address the job by its id)`)
  }
  return holder.id
}

/**
 * Returns the daemon's error for a refusal of the trigger, and `undefined` for any other error.
 * @param {any} error
 * @param {string} name of the signal
 */
function refusalOf(error, name) {
  const found = !('status' in error) && REFUSALS.find(([part]) => error.message.includes(part))
  if (!found) return undefined
  const [, status, code, hint] = found
  return refusal(status, code, `the signal \`${name}\` was refused: ${error.message} (${hint})`)
}

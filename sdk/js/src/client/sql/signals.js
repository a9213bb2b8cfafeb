// The SQL that sends a signal.

import { JobqError } from '../../errors.js'
import { refusal } from '../refusals.js'
import { UNFINISHED } from './jobs.js'
import { databaseError, explain, transactionId } from './script.js'

/** @import { NewSignal, SentSignal } from '../new-signal.js' */
/** @import { Statement } from './drivers.js' */
/** @import { Dialect, Script } from './script.js' */

/** A part of each message of the table's trigger, and the daemon's response in that case. */
const REFUSALS = /** @type {const} */ ([
  ['there is no such job', 404, 'not_found', 'with `connection`, ids must be given in full'],
  ['the job has finished', 409, 'job_finished', 'only unfinished and dead jobs accept signals'],
  ['has timed out', 409, 'signal_timed_out', 'the job continues without it'],
  ['too many signals', 409, 'too_many_signals', 'the limit is 100 per job'],
])

/**
 * @param {Dialect} dialect
 * @param {NewSignal} signal
 * @returns {Script<SentSignal>}
 */
export function* sendSignal(dialect, { job, name, value }) {
  const { table } = dialect
  try {
    const id = typeof job === 'string' ? job : yield* findHolder(dialect, job, name)
    const insert = {
      text: `INSERT INTO ${table('__signals')} (seq, name, value) VALUES ((SELECT seq FROM ${table()} WHERE id = ?), ?, ?)
        ON CONFLICT DO NOTHING RETURNING 1`,
      values: [id, name, value],
    }
    const rows = dialect.isPostgres ? yield* insertOnPostgres(insert, name) : yield insert
    return { id, name, duplicate: rows.length === 0 }
  } catch (error) {
    const grants =
      `SELECT (seq, id, type, status, unique_key, next_key) on ${table()}, ` +
      `SELECT (seq, name, waits_for, deadline, finished_at) on ${table('__steps')}, ` +
      `and SELECT (seq, name) and INSERT (seq, name, value) on ${table('__signals')}`
    throw refusalOf(error, name) ?? explain(error, dialect, grants)
  }
}

/**
 * Runs the insert so that a refusal doesn't abort the caller's transaction.
 * @param {Statement} insert
 * @param {string} name
 * @returns {Script<unknown[]>}
 */
function* insertOnPostgres(insert, name) {
  const isInTransaction = (yield* transactionId()) === (yield* transactionId())
  if (!isInTransaction) return yield insert
  try {
    return yield { ...insert, inSavepoint: true }
  } catch (error) {
    if (refusalOf(error, name)) {
      yield { text: 'ROLLBACK TO jobq' }
      yield { text: 'RELEASE jobq' }
    }
    throw error
  }
}

/**
 * Returns the id of the holder of a key, or else of the latest dead job with it. Throws if the signal could also be
 * meant for the holder's successor.
 * @param {Dialect} dialect
 * @param {{ type: string, key: string }} job
 * @param {string} name of the signal
 * @returns {Script<string>}
 */
function* findHolder({ table, now, time }, { type, key }, name) {
  const [holder] = yield {
    text: `SELECT id, EXISTS (SELECT 1 FROM ${table()} WHERE type = job.type AND next_key = job.unique_key)
        AND NOT EXISTS (SELECT 1 FROM ${table('__steps')} AS step
          WHERE seq = job.seq AND name = ? AND waits_for = 'signal' AND finished_at IS NULL
            AND (deadline IS NULL OR deadline > ${time(now)})
            AND NOT EXISTS (SELECT 1 FROM ${table('__signals')} WHERE seq = step.seq AND name = step.name)) AS ambiguous
      FROM ${table()} AS job WHERE seq = coalesce(
        (SELECT seq FROM ${table()} WHERE type = ? AND unique_key = ? AND ${UNFINISHED}),
        (SELECT max(seq + 0) FROM ${table()} WHERE type = ? AND unique_key = ? AND status = 'dead'))`,
    values: [name, type, key, type, key],
  }
  if (!holder) throw refusal(404, 'not_found', `no unfinished or dead job of type \`${type}\` has the key \`${key}\``)
  if (holder.ambiguous) {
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
  if (error instanceof JobqError) return undefined
  const { message } = databaseError(error)
  const found = REFUSALS.find(([part]) => message.includes(part))
  if (!found) return undefined
  const [, status, code, hint] = found
  return refusal(status, code, `the signal \`${name}\` was refused: ${message} (${hint})`)
}

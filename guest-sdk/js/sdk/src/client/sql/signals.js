// The SQL that sends a signal.

import { randomUUID } from 'node:crypto'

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
  ['with another value', 409, 'conflicting_signal', 'give each event its own name'],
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
        ON CONFLICT DO NOTHING`,
      values: [id, name, value],
    }
    const isInTransaction = dialect.isPostgres && (yield* transactionId()) === (yield* transactionId())
    const isAdded = yield* (isInTransaction ? insertWithoutAborting(insert) : insertDirectly(insert))
    return { id, name, duplicate: !isAdded }
  } catch (error) {
    const grants =
      `SELECT (seq, id, type, status, unique_key, next_key) on ${table()}, ` +
      `SELECT (seq, name, waits_for, deadline, finished_at) on ${table('__steps')}, ` +
      `and SELECT (seq, name) and INSERT (seq, name, value) on ${table('__signals')}`
    throw refusalOf(error, name) ?? explain(error, dialect, grants)
  }
}

/**
 * @param {Required<Pick<Statement, 'text' | 'values'>>} insert
 * @returns {Script<boolean>} whether it has added a row
 */
function* insertDirectly({ text, values }) {
  const rows = yield { text: `${text} RETURNING 1`, values }
  return rows.length > 0
}

/**
 * Catches a refusal in the server, so that it doesn't abort the caller's PostgreSQL transaction. Rolling back to a
 * savepoint would also undo any statement that the caller has run concurrently.
 *
 * A `DO` block returns nothing, so it leaves its outcome in a setting of the transaction, under the id of the call.
 * @param {Required<Pick<Statement, 'text' | 'values'>>} insert
 * @returns {Script<boolean>} whether it has added a row
 */
function* insertWithoutAborting({ text, values }) {
  const call = randomUUID()
  const outcomes = "coalesce(nullif(current_setting('jobq.signals', true), ''), '{}')::jsonb"
  yield {
    text: `DO $jobq$ DECLARE outcome text; BEGIN
      BEGIN
        ${text};
        outcome := FOUND::text;
      EXCEPTION WHEN OTHERS THEN
        IF SQLERRM !~ ? THEN RAISE; END IF;
        outcome := SQLERRM;
      END;
      PERFORM set_config('jobq.signals', (${outcomes} || jsonb_build_object(?, outcome))::text, true);
    END $jobq$`,
    values: [...values, REFUSALS.map(([part]) => part).join('|'), call],
    needsLiterals: true,
  }
  const [{ outcome }] = yield {
    text: `WITH earlier AS MATERIALIZED (SELECT ${outcomes} AS outcomes)
      SELECT outcomes ->> ?::text AS outcome, set_config('jobq.signals', (outcomes - ?::text)::text, true) FROM earlier`,
    values: [call, call],
  }
  if (outcome !== 'true' && outcome !== 'false') throw new Error(outcome)
  return outcome === 'true'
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

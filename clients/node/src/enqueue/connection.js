// Enqueues jobs on the application's own database connection.

import { JobqError } from '../errors.js'
import { addJobs } from './statements.js'

/** @import { EncodedJob, Enqueued } from './new-job.js' */
/** @import { Dialect } from './statements.js' */

/**
 * A `Database` of better-sqlite3.
 * @typedef {object} SqliteConnection
 * @property {boolean} inTransaction
 * @property {(sql: string) => any} prepare
 * @property {(body: () => any) => { immediate(): any }} transaction
 */

/**
 * A `Client` or `PoolClient` of pg, but not a `Pool`.
 * @typedef {object} PgConnection
 * @property {(text: string, values: any[]) => Promise<{ rows: any[] }>} query
 * @property {(name: string) => string} escapeIdentifier
 */

/** @typedef {{ schema: string, table: string }} Queue */

/**
 * @param {any} connection
 * @returns {connection is SqliteConnection}
 */
export const isSqlite = (connection) =>
  typeof connection?.inTransaction === 'boolean' && typeof connection.prepare === 'function'

/**
 * Throws unless `connection` can be the caller's transaction, and SQL can express all options.
 * @param {EncodedJob[]} jobs
 * @param {{ connection?: any, idempotencyKey?: string, signal?: AbortSignal }} options
 */
export function checkConnection(jobs, { connection, idempotencyKey, signal }) {
  if (typeof connection?.totalCount === 'number') {
    throw new TypeError(
      '`connection` is a pg Pool, which would add the job outside your transaction: ' +
        'pass the client that `pool.connect()` returned',
    )
  }
  if (!isSqlite(connection) && typeof connection?.escapeIdentifier !== 'function') {
    const kind = connection?.constructor?.name ?? connection
    throw new TypeError(`\`connection\` must be a better-sqlite3 Database or a pg Client, not ${kind}`)
  }
  const replace = jobs.some(({ options }) => options.replace) || undefined
  for (const [name, value] of Object.entries({ idempotencyKey, signal, replace })) {
    if (value !== undefined) throw new TypeError(`\`${name}\` needs the daemon: leave out either it or \`connection\``)
  }
}

/**
 * @param {SqliteConnection} database
 * @param {Queue} queue
 * @param {EncodedJob[]} jobs
 * @returns {Enqueued[]}
 */
export function addToSqlite(database, { table }, jobs) {
  const names = { jobs: `"${table}"`, after: `"${table}__after"` }
  const dialect = { ...names, now: `${Date.now()}`, time: String, greatest: 'max', least: 'min', guard: 'true' }
  const run = () => {
    const script = addJobs(dialect, jobs)
    let next = script.next()
    while (!next.done) {
      const { text, values } = next.value
      const statement = database.prepare(text)
      const result = statement.reader ? statement.all(values) : statement.run(values)
      next = script.next(result)
    }
    return next.value
  }
  try {
    // Inside the caller's transaction, this is a savepoint.
    return database.transaction(run).immediate()
  } catch (error) {
    throw /^no such table/.test(/** @type {Error} */ (error).message) ? missingTable(names.jobs, error) : error
  }
}

/**
 * @param {PgConnection} client
 * @param {Queue} queue
 * @param {EncodedJob[]} jobs
 * @returns {Promise<Enqueued[]>}
 */
export async function addToPostgres(client, { schema, table }, jobs) {
  /** @type {Dialect} */
  const dialect = {
    jobs: `"${schema}"."${table}"`,
    after: `"${schema}"."${table}__after"`,
    now: 'floor(extract(epoch FROM statement_timestamp()) * 1000)',
    time: (milliseconds) => `to_timestamp(${milliseconds} / 1000.0)`,
    greatest: 'greatest',
    least: 'least',
    guard: 'true',
  }
  if (jobs.length <= 1 && jobs.every(({ parents }) => parents.length === 0)) return runOnPostgres(client, dialect, jobs)

  // Several writes need one transaction. Without the guard, those after a ROLLBACK would commit on their own.
  const transactionId = async () => (await client.query('SELECT txid_current()::text AS id', [])).rows[0].id
  const id = await transactionId()
  const checkTransaction = async () => {
    if ((await transactionId()) === id) return
    throw new TypeError(
      'several jobs, or a job with parents, need an open transaction on `connection`: ' +
        'run BEGIN first, and await the call before COMMIT or ROLLBACK',
    )
  }
  const results = await runOnPostgres(client, { ...dialect, guard: `txid_current() = ${id}` }, jobs).catch(
    async (error) => {
      // After an error of the database, the transaction accepts no more statements.
      if (error instanceof JobqError && error.cause === undefined) await checkTransaction()
      throw error
    },
  )
  await checkTransaction()
  return results
}

/**
 * @param {PgConnection} client
 * @param {Dialect} dialect
 * @param {EncodedJob[]} jobs
 */
async function runOnPostgres(client, dialect, jobs) {
  const script = addJobs(dialect, jobs)
  let next = script.next()
  while (!next.done) {
    let count = 0
    const text = next.value.text.replaceAll('?', () => `$${++count}`)
    const { rows } = await client.query(text, next.value.values).catch((error) => {
      if (error.code === '42P01' || error.code === '3F000') throw missingTable(dialect.jobs, error)
      if (error.code !== '42501') throw error
      const grants =
        `USAGE on the schema, INSERT on the job's columns and SELECT (id, type, status, unique_key, unique_until) on ` +
        `${dialect.jobs}; \`after\` also needs SELECT (seq), and INSERT on ${dialect.after}`
      throw new JobqError(`${error.message}: the role needs ${grants}`, { cause: error })
    })
    next = script.next(rows)
  }
  return next.value
}

/**
 * @param {string} name
 * @param {unknown} cause
 */
function missingTable(name, cause) {
  const remedy = "run `jobq run` once with this database as `queue.database`, or set the client's `table` and `schema`"
  return new JobqError(`this database has no queue ${name}: ${remedy}`, { cause })
}

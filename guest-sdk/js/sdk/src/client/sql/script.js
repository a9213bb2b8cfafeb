// A script is a generator that yields statements and receives their rows, so that synchronous and asynchronous drivers
// share it. This module runs scripts, and hides the differences between the databases from them.

import { ApiError, JobqError } from '../../errors.js'
import { checkSqlite } from './sqlite.js'

/** @import { Database, Driver, Statement } from './drivers.js' */

/**
 * A script may also yield a promise of an array, to wait for it.
 * @template Result
 * @typedef {Generator<Statement | Promise<unknown[]>, Result, any[]>} Script
 */

/** @typedef {{ schema: string, table: string }} Queue */

/**
 * @typedef {object} Dialect
 * @property {boolean} isPostgres
 * @property {boolean} isAtomic whether the driver undoes a script that fails
 * @property {(suffix?: string) => string} table returns the quoted name of the table of jobs, or of another one
 * @property {string} now the current time, in milliseconds since 1970
 * @property {(milliseconds: string) => string} time converts an expression to the type of time columns
 * @property {string} greatest the function that returns its largest argument
 * @property {string} least
 */

/**
 * Returns the result of a script, or a promise of it if the driver has returned one.
 * @template Result
 * @param {Driver} driver
 * @param {Queue} queue
 * @param {(dialect: Dialect) => Script<Result>} createScript
 * @returns {Result | Promise<Result>}
 */
export function runScript(driver, queue, createScript) {
  let { database } = driver

  /** @returns {Script<Dialect>} */
  function* prepare() {
    database ??= yield* askForDatabase()
    if (database === 'postgres') return postgres(queue)
    const dialect = sqlite(queue, driver.atomically !== undefined)
    const found = driver.underlying?.() ?? { identity: driver.connection }
    const [underlying] = found instanceof Promise ? yield found.then((value) => [value]) : [found]
    try {
      yield* checkSqlite(dialect, underlying)
    } catch (error) {
      throw explain(error, dialect, '')
    }
    return dialect
  }

  /** @type {<T>(script: Script<T>, next?: IteratorResult<Statement | Promise<unknown[]>, T>) => T | Promise<T>} */
  function advance(script, next = script.next()) {
    while (!next.done) {
      let rows
      try {
        rows = next.value instanceof Promise ? next.value : driver.run(next.value, database)
      } catch (error) {
        next = script.throw(error)
        continue
      }
      if (!Array.isArray(rows)) {
        const resumed = Promise.resolve(rows).then(script.next.bind(script), script.throw.bind(script))
        return resumed.then((next) => advance(script, next))
      }
      next = script.next(rows)
    }
    return next.value
  }

  function* main() {
    return yield* createScript(yield* prepare())
  }

  function run() {
    if (driver.atomically === undefined) return advance(main())
    // Such a driver is synchronous. A connection is easier to correct outside the transaction that it starts.
    const dialect = /** @type {Dialect} */ (advance(prepare()))
    return driver.atomically(() => advance(createScript(dialect)))
  }

  if (driver.guard === undefined) return run()
  return driver.guard(run, (error) => database === 'sqlite' && !(error instanceof ApiError))
}

/**
 * An error would abort a PostgreSQL transaction, so this is valid in both. SQLite casts to `date` as to a number.
 * @returns {Script<Database>}
 */
function* askForDatabase() {
  const [{ day }] = yield { text: "SELECT CAST(CAST('2000-01-02' AS date) AS text) AS day" }
  return String(day) === '2000' ? 'sqlite' : 'postgres'
}

/** @type {(queue: Queue, isAtomic: boolean) => Dialect} */
const sqlite = ({ table }, isAtomic) => ({
  isPostgres: false,
  isAtomic,
  table: (suffix = '') => `"${table}${suffix}"`,
  now: `${Date.now()}`,
  time: String,
  greatest: 'max',
  least: 'min',
})

/** @type {(queue: Queue) => Dialect} */
const postgres = ({ schema, table }) => ({
  isPostgres: true,
  isAtomic: false,
  table: (suffix = '') => `"${schema}"."${table}${suffix}"`,
  now: 'floor(extract(epoch FROM statement_timestamp()) * 1000)',
  time: (milliseconds) => `to_timestamp(${milliseconds} / 1000.0)`,
  greatest: 'greatest',
  least: 'least',
})

/**
 * Returns the id of PostgreSQL's current transaction. Outside a transaction, each call returns a new one.
 * @returns {Script<string>}
 */
export function* transactionId() {
  const [{ id }] = yield { text: 'SELECT txid_current()::text AS id' }
  return id
}

/**
 * Returns the database's own code and message. An ORM may have wrapped them in an error that quotes the statement,
 * whose values could be mistaken for the message.
 * @param {any} error
 * @returns {{ code: unknown, message: string }}
 */
export function databaseError(error) {
  const ofPrisma = error.meta?.driverAdapterError?.cause
  if (ofPrisma?.originalMessage) return { code: ofPrisma.originalCode, message: ofPrisma.originalMessage }
  const { code, message } = error.cause ?? error
  // Knex puts the statement in front of the message.
  return { code, message: String(message).replace(/^(DELETE|DO|INSERT|SELECT) .* - /s, '') }
}

/**
 * Adds the remedy to an error about a missing table or privilege. Returns any other error unchanged.
 * @param {any} error
 * @param {Dialect} dialect
 * @param {string} grants what the statement needs on PostgreSQL
 */
export function explain(error, dialect, grants) {
  const { code, message } = databaseError(error)
  if (code === '42P01' || code === '3F000' || /no such table: /.test(message)) {
    const remedy =
      'if the daemon uses another database, omit `connection` to enqueue over HTTP. Otherwise, run `jobq migrate`, ' +
      "or set the client's `table` and `schema`"
    return new JobqError(`this database has no queue ${dialect.table()}: ${remedy}`, { cause: error })
  }
  if (code !== '42501') return error
  return new JobqError(`${message}: the role needs USAGE on the schema, ${grants}`, { cause: error })
}

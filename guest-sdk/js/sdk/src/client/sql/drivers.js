// Runs statements on the application's own connection or transaction, through its library's public methods.

import { setImmediate } from 'node:timers/promises'

import { guardDatabase, guardKnex, guardPrisma } from './lost-transaction.js'

/** @import { Guard } from './lost-transaction.js' */

/**
 * Its text has `?` for each value.
 * @typedef {{ text: string, values?: unknown[], needsLiterals?: boolean, returnsNothing?: boolean }} Statement
 */

/** @typedef {'sqlite' | 'postgres'} Database */

/**
 * @typedef {object} Driver
 * @property {Database} [database] unknown for an ORM
 * @property {boolean} [isSynchronous] whether its callers may need the result at once
 * @property {(statement: Statement, database?: Database) => any[] | PromiseLike<any[]>} run returns the rows
 * @property {<T>(body: () => T) => T} [atomically] runs several statements in a transaction or savepoint
 * @property {object} connection what the application has passed
 * @property {() => Underlying | Promise<Underlying>} [underlying] only for SQLite
 * @property {Guard} [guard] matters only for SQLite
 */

/**
 * The SQLite connection beneath a transaction.
 * @typedef {object} Underlying
 * @property {object} identity an object that never stands for another connection
 * @property {Handle} [handle] missing if the library offers none
 */

/**
 * Reaches a SQLite connection even after its transaction has ended.
 * @typedef {object} Handle
 * @property {object} owner the same for all transactions of the connection
 * @property {boolean} isSynchronous
 * @property {(sql: string) => unknown} execute
 */

/**
 * A `Database` of better-sqlite3, or a Drizzle transaction on one.
 * @typedef {{ inTransaction: boolean, prepare(sql: string): unknown }
 *   | { rollback(): never, all(sql: string): unknown[] }} SynchronousConnection
 */

/**
 * A `Client` or `PoolClient` of pg, or a transaction of Drizzle, Kysely, Knex or Prisma 7.
 * @typedef {{ escapeIdentifier(name: string): string }
 *   | { rollback(): never }
 *   | { isTransaction: true }
 *   | { isCompleted(): boolean }
 *   | { $queryRawUnsafe(sql: string): unknown, $connect?: never }} Connection
 */

/**
 * How to recognize each ORM, tell its transactions from its pools, run a statement, and find its SQLite connection.
 * @type {{
 *   method: string,
 *   isTransaction(tx: any): boolean,
 *   query(tx: any, sql: string, returnsNothing?: boolean): any,
 *   underlying?(tx: any): Underlying | Promise<Underlying>,
 *   guard?(tx: any): Guard | undefined,
 * }[]}
 */
const ORMS = [
  // Prisma 7. Prisma 8 can't run a statement without the name and type of each column of its result.
  {
    method: '$queryRawUnsafe',
    isTransaction: (tx) => !tx.$connect,
    query: queryWithPrisma,
    underlying: beneathPrisma,
    guard: (tx) => guardPrisma(tx, (sql) => queryWithPrisma(tx, sql)),
  },
  // Kysely
  {
    method: 'executeQuery',
    isTransaction: (tx) => tx.isTransaction,
    query: (tx, sql) => tx.executeQuery(raw(sql)),
    underlying: beneathKysely,
  },
  // Knex
  {
    method: 'raw',
    isTransaction: (tx) => tx.isTransaction,
    query: (tx, sql) => tx.raw(sql),
    underlying: async (tx) => beneath(tx, await tx.client?.acquireConnection?.()),
    guard: guardKnex,
  },
  // Drizzle on PostgreSQL, and on SQLite
  { method: 'execute', isTransaction: (tx) => 'rollback' in tx, query: (tx, sql) => tx.execute(sql) },
  {
    method: 'all',
    isTransaction: (tx) => 'rollback' in tx,
    query: (tx, sql, returnsNothing) => (returnsNothing ? tx.run(sql) : tx.all(sql)),
    underlying: (tx) => beneath(tx, tx.session?.client),
    guard: (tx) => (isSqlite(tx.session?.client) ? guardDatabase(tx.session.client) : undefined),
  },
]

/** @param {any} connection */
const isSqlite = (connection) =>
  typeof connection?.inTransaction === 'boolean' && typeof connection.prepare === 'function'

/** @param {any} connection */
const isPg = (connection) => typeof connection?.escapeIdentifier === 'function'

/** @param {any} connection */
const ormOf = (connection) => ORMS.find(({ method }) => typeof connection?.[method] === 'function')

/** @param {unknown} value */
export const isConnection = (value) => isSqlite(value) || isPg(value) || ormOf(value) !== undefined

/**
 * Whether the callers of a connection are known to await each call.
 * @param {any} connection
 */
export function isAsynchronous(connection) {
  const orm = ormOf(connection)
  return orm ? orm.method !== 'all' : typeof connection?.query === 'function'
}

/**
 * @param {any} connection
 * @returns {Driver}
 * @throws {TypeError} unless `connection` can be the caller's transaction
 */
export function driverOf(connection) {
  if (isSqlite(connection)) return sqliteDriver(connection)
  if (isPg(connection)) return pgDriver(connection)
  if (typeof connection?.totalCount === 'number') {
    throw new TypeError(
      '`connection` is a pg Pool, which would write outside your transaction: ' +
        'pass the client that `pool.connect()` returned',
    )
  }
  const orm = ormOf(connection)
  if (!orm?.isTransaction(connection)) {
    throw new TypeError(
      '`connection` must be a better-sqlite3 Database, a pg Client, or the transaction that Drizzle, Kysely, Knex or ' +
        `Prisma 7 passes to your callback, not ${connection?.constructor?.name ?? connection}`,
    )
  }
  return {
    connection,
    isSynchronous: !isAsynchronous(connection),
    run: ormRunner((sql, returnsNothing) => orm.query(connection, sql, returnsNothing)),
    underlying: () => orm.underlying?.(connection) ?? { identity: connection },
    guard: orm.guard?.(connection),
  }
}

/**
 * @param {object} tx
 * @param {any} database what the ORM runs `tx` on, which may belong to another library than better-sqlite3
 * @returns {Underlying}
 */
function beneath(tx, database) {
  if (!isSqlite(database)) return { identity: tx }
  return { identity: database, handle: { owner: database, isSynchronous: true, execute: (sql) => database.exec(sql) } }
}

/**
 * @param {any} tx
 * @returns {Promise<Underlying>}
 */
async function beneathKysely(tx) {
  const owner = await tx.getExecutor?.().provideConnection(async (/** @type {unknown} */ connection) => connection)
  if (!owner) return { identity: tx }
  return { identity: owner, handle: { owner, isSynchronous: false, execute: (sql) => owner.executeQuery(raw(sql)) } }
}

/**
 * A Prisma client has one connection to SQLite, but replaces it after `$disconnect`.
 * @param {any} tx
 * @returns {Underlying}
 */
function beneathPrisma(tx) {
  const owner = tx._originalClient
  if (!owner?.$connect) return { identity: tx }
  return { identity: tx, handle: { owner, isSynchronous: false, execute: (sql) => owner.$queryRawUnsafe(sql) } }
}

/** @type {(database: any) => Driver} */
const sqliteDriver = (database) => ({
  connection: database,
  database: 'sqlite',
  isSynchronous: true,
  run: ({ text, values = [] }) => database.prepare(text).all(values),
  // Inside the caller's transaction, this is a savepoint.
  atomically: (body) => database.transaction(body).immediate(),
  underlying: () => beneath(database, database),
  guard: guardDatabase(database),
})

/** @type {(client: any) => Driver} */
const pgDriver = (client) => ({
  connection: client,
  database: 'postgres',
  async run(statement) {
    if (statement.needsLiterals) return (await client.query(withLiterals(statement, 'postgres'))).rows
    let count = 0
    const text = statement.text.replaceAll('?', () => `$${++count}`)
    const { rows } = await client.query(text, statement.values)
    return rows
  },
})

/**
 * Values are written as literals, because not every ORM accepts parameters without its own template tag.
 * @param {(sql: string, returnsNothing?: boolean) => any} query returns rows, an object with `rows`, or a promise
 * @returns {Driver['run']}
 */
function ormRunner(query) {
  return (statement, database) => {
    const result = query(withLiterals(statement, database), statement.returnsNothing)
    return typeof result.then === 'function' ? result.then(rowsOf) : rowsOf(result)
  }
}

/**
 * Prisma sends the queries of one tick as a batch. If one fails, it skips the rest and resolves them to `undefined`, so
 * a statement that may be refused needs a tick of its own.
 * @param {any} tx
 * @param {string} sql
 */
async function queryWithPrisma(tx, sql) {
  await setImmediate()
  return tx.$queryRawUnsafe(sql)
}

/** @param {any} result */
const rowsOf = (result) => (Array.isArray(result) ? result : (result.rows ?? []))

/**
 * Kysely's `CompiledQuery.raw`.
 * @param {string} sql
 */
const raw = (sql) => ({
  sql,
  parameters: [],
  query: { kind: 'RawNode', sqlFragments: [sql], parameters: [] },
  queryId: { queryId: 'jobq' },
})

/**
 * @param {Statement} statement
 * @param {Database | undefined} database
 */
function withLiterals({ text, values = [] }, database) {
  let index = 0
  return text.replaceAll('?', () => literal(values[index++], database))
}

/**
 * @param {unknown} value a string or an integer
 * @param {Database | undefined} database
 */
function literal(value, database) {
  if (Number.isSafeInteger(value)) return String(value)
  const text = String(value)
  if (database === 'sqlite') return `'${text.replaceAll("'", "''")}'`
  // This form doesn't depend on `standard_conforming_strings`. Knex would take a `?` for a parameter, and a `$`
  // could end the body of a `DO` block.
  return `E'${text.replace(/['\\?$]/g, (character) => `\\x${character.charCodeAt(0).toString(16)}`)}'`
}

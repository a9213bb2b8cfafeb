// Some errors, such as a full disk, make SQLite roll back the whole transaction. If the application caught one, each of
// its later statements would commit on its own. Kysely prevents that itself, and this module does so for the others.

import { JobqError } from '../../errors.js'

/**
 * Runs a call. If that loses the transaction, it keeps the rest of the transaction from being committed.
 * @typedef {(call: () => any, mayBeLost: (error: unknown) => boolean) => any} Guard
 */

/**
 * @param {any} database of better-sqlite3
 * @returns {Guard}
 */
export const guardDatabase = (database) => (call) => {
  const wasInTransaction = database.inTransaction
  try {
    return call()
  } catch (error) {
    if (wasInTransaction && !database.inTransaction && !beginDoomed(database)) database.pragma('query_only = ON')
    throw error
  }
}

/**
 * Begins a transaction that can only be rolled back, because it violates a deferred foreign key. The rollback also
 * removes the table.
 * @param {any} database
 * @returns {boolean} whether that is possible
 */
function beginDoomed(database) {
  // Turning foreign keys on would change what the application's later transactions do.
  if (Number(database.pragma('foreign_keys', { simple: true })) === 0) return false
  try {
    database.exec(`
      BEGIN;
      CREATE TEMP TABLE jobq_lost_transaction (
        id INTEGER PRIMARY KEY,
        missing REFERENCES jobq_lost_transaction DEFERRABLE INITIALLY DEFERRED
      );
      INSERT INTO jobq_lost_transaction VALUES (1, 2)`)
    return true
  } catch {
    if (database.inTransaction) database.exec('ROLLBACK')
    return false
  }
}

/**
 * Knex doesn't roll back after a failed commit, so its transaction is ended instead. It then refuses statements.
 * @param {any} tx
 * @returns {Guard}
 */
export const guardKnex = (tx) => async (call, mayBeLost) => {
  let outermost = tx
  while (outermost.parentTransaction) outermost = outermost.parentTransaction
  // Of Knex's drivers, only better-sqlite3 tells whether it is in a transaction.
  const database = await tx.client?.acquireConnection?.()
  const lost = () => new JobqError('SQLite has rolled this transaction back, after an error in a call to jobq')
  // Other tasks can run statements before the error arrives here.
  function refuseIfLost() {
    if (database.inTransaction === false) throw lost()
  }
  const emitter = database?.inTransaction ? outermost.client : undefined
  emitter?.setMaxListeners(0).on('query', refuseIfLost)
  try {
    return await call()
  } catch (error) {
    if (mayBeLost(error) && !tx.isCompleted()) {
      if (emitter ? !database.inTransaction : await isLost((sql) => tx.raw(sql))) await outermost.rollback(lost())
    }
    throw error
  } finally {
    emitter?.off('query', refuseIfLost)
  }
}

/**
 * Prisma doesn't roll back after a failed commit either. It has no public method that ends a transaction.
 * @param {any} tx
 * @param {(sql: string) => Promise<unknown>} query
 * @returns {Guard}
 */
export const guardPrisma = (tx, query) => async (call, mayBeLost) => {
  try {
    return await call()
  } catch (error) {
    if (mayBeLost(error) && (await isLost(query))) await rollBackPrisma(tx)
    throw error
  }
}

/**
 * Each rollback ends one level of nesting, although SQLite refuses it.
 * @param {any} tx
 * @returns {Promise<void>}
 */
async function rollBackPrisma(tx) {
  try {
    await tx._createPrismaPromise((/** @type {unknown} */ info) => tx._engine.transaction('rollback', {}, info))
  } catch (error) {
    if (/no such savepoint/.test(String(error))) await rollBackPrisma(tx)
  }
}

/**
 * Whether the ORM still accepts statements, although SQLite has no transaction.
 * @param {(sql: string) => PromiseLike<unknown>} query
 */
async function isLost(query) {
  try {
    // This fails inside a transaction, and does nothing outside one.
    await query('PRAGMA temp.synchronous = OFF')
    return true
  } catch {
    return false
  }
}

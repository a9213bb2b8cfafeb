// Checks a SQLite connection. The daemon puts the application's database in WAL mode, in which two defaults of SQLite
// are unsafe.

import { JobqError } from '../../errors.js'
import { restoreSyncs, syncIfRestoring } from './synchronous.js'

/** @import { Underlying } from './drivers.js' */
/** @import { Dialect, Script } from './script.js' */

/** By minor version, the first release without https://sqlite.org/wal.html#walresetbug. */
const FIRST_FIXED_PATCH = new Map([
  [44, 6],
  [50, 7],
  [51, 3],
])

const SYNCHRONOUS_NORMAL = 1

/** The connections that are known to be safe. @type {WeakSet<object>} */
const checked = new WeakSet()

/**
 * Corrects the connection's settings, or else throws.
 * @param {Dialect} dialect
 * @param {Underlying} connection
 * @returns {Script<void>}
 */
export function* checkSqlite(dialect, connection) {
  if (checked.has(connection.identity) || syncIfRestoring(connection.handle)) return
  // This doesn't read the database, so a transaction can still wait for the write lock.
  const [{ version, normal }] = yield {
    text: "SELECT sqlite_version() AS version, sqlite_compileoption_used('DEFAULT_WAL_SYNCHRONOUS=1') AS normal",
  }
  // Setting the pragma would remove the application's own WAL hook, with which it reads as 0.
  if (hasWalResetBug(version) && Number(yield* pragma('wal_autocheckpoint')) !== 0) {
    yield* pragma('wal_autocheckpoint = 0')
  }
  if (Number(normal) === 0 || (yield* checkSynchronous(dialect, connection))) checked.add(connection.identity)
}

/**
 * Whether a checkpoint of this version can corrupt the database if another process writes.
 * @param {string} version
 */
function hasWalResetBug(version) {
  const [major, minor, patch] = version.split('.').map(Number)
  if (major > 3 || minor > 51) return false
  return patch < (FIRST_FIXED_PATCH.get(minor) ?? Infinity)
}

/**
 * @param {Dialect} dialect
 * @param {Underlying} connection
 * @returns {Script<boolean>} whether the connection needs no further check
 */
function* checkSynchronous(dialect, { handle }) {
  // A connection notices WAL mode only when it uses the database. A read would keep it from waiting for the lock.
  yield* lock(dialect)
  const [{ mode, level }] = yield {
    text: 'SELECT journal_mode AS mode, synchronous AS level FROM pragma_journal_mode, pragma_synchronous',
  }
  if (mode !== 'wal') return false
  if (Number(level) !== SYNCHRONOUS_NORMAL) return true
  if (handle === undefined) {
    throw new JobqError(
      "in WAL mode, this build of SQLite doesn't sync commits, so a power failure could undo them: " +
        'run `PRAGMA synchronous = FULL` on each connection when you open it',
    )
  }
  const [{ file }] = yield { text: 'PRAGMA database_list' }
  restoreSyncs(handle, file)
  return false
}

/**
 * Takes the write lock without changing anything. SQLite doesn't wait for the lock once a transaction has read.
 * @param {Dialect} dialect
 * @returns {Script<void>}
 */
export function* lock({ table }) {
  yield { text: `DELETE FROM ${table('__signals')} WHERE false RETURNING 1` }
}

/**
 * @param {string} name
 * @returns {Script<unknown>}
 */
function* pragma(name) {
  const [row] = yield { text: `PRAGMA ${name}` }
  return Object.values(row ?? {})[0]
}

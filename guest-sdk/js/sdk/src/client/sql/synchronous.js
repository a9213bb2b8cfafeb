// Makes a SQLite connection sync its commits again. SQLite can't raise `synchronous` inside a transaction, so until the
// connection is found outside one, this module syncs the write-ahead log itself.

import { closeSync, fstatSync, fsyncSync, openSync } from 'node:fs'

/** @import { Handle } from './drivers.js' */

/** Milliseconds between tries, and so about the longest that a commit stays unsynced while the event loop runs. */
const RETRY_DELAY = 5

/** The errors of a connection that is in a transaction, or iterating over a result. Others mean that it is closed. */
const IS_IN_USE = /inside a transaction|is busy/

/** By the owner of their connections. @type {Map<object, Restoration>} */
const restorations = new Map()

/**
 * Raises `synchronous` to FULL as soon as possible, and makes the commits until then durable.
 * @param {Handle} handle
 * @param {string} file the database
 */
export function restoreSyncs(handle, file) {
  // Another transaction of the same owner may have started this during the check.
  if (restorations.has(handle.owner)) return
  const restoration = new Restoration(handle, file)
  if (restorations.size === 0) process.on('exit', syncAll)
  restorations.set(handle.owner, restoration)
  restoration.run()
}

/**
 * Syncs the commits of a connection whose level is still to be raised. A loop may never let a timer run.
 * @param {Handle | undefined} handle
 * @returns {boolean} whether it is such a connection
 */
export function syncIfRestoring(handle) {
  const restoration = handle && restorations.get(handle.owner)
  restoration?.syncChanges()
  return restoration !== undefined
}

const nextTry = () => new Promise((resolve) => setTimeout(resolve, RETRY_DELAY).unref())

function syncAll() {
  for (const restoration of restorations.values()) restoration.sync()
}

class Restoration {
  #handle
  #log
  /** The size and modification time of the log when it was last synced. */
  #syncedState = ''

  /**
   * @param {Handle} handle
   * @param {string} file
   */
  constructor(handle, file) {
    this.#handle = handle
    // Closing a file drops the process's locks on it. SQLite locks the database and the -shm file, but not the log.
    this.#log = openSync(`${file}-wal`, 'r+')
  }

  async run() {
    // The first try precedes the call's own statements. The second follows a synchronous transaction at once.
    const immediateTries = this.#handle.isSynchronous ? 2 : 0
    for (let tries = 0; ; tries++) {
      if (tries >= immediateTries) await nextTry()
      else if (tries > 0) await undefined
      try {
        const raising = this.#handle.execute('PRAGMA synchronous = FULL')
        if (!this.#handle.isSynchronous) await raising
        break
      } catch (error) {
        if (!IS_IN_USE.test(String(error))) break
      }
      this.syncChanges()
    }
    this.#finish()
  }

  sync() {
    fsyncSync(this.#log)
  }

  /** Skips the sync if nothing was written, so that a transaction with many calls doesn't pay for each. */
  syncChanges() {
    const { size, mtimeNs } = fstatSync(this.#log, { bigint: true })
    const state = `${size} ${mtimeNs}`
    if (state !== this.#syncedState) this.sync()
    this.#syncedState = state
  }

  #finish() {
    restorations.delete(this.#handle.owner)
    if (restorations.size === 0) process.off('exit', syncAll)
    try {
      this.sync()
    } finally {
      closeSync(this.#log)
    }
  }
}

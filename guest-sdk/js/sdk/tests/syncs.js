// Observes what the client syncs.

import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'

/**
 * Calls `onSync` whenever this process syncs the log of `database` through Node. Returns a function that ends this.
 * @param {string} database
 * @param {() => void} onSync
 */
export function watchSyncsOfLog(database, onSync) {
  const original = fs.fsyncSync
  fs.fsyncSync = (descriptor) => {
    original(descriptor)
    if (fs.fstatSync(descriptor).ino === fs.statSync(`${database}-wal`).ino) onSync()
  }
  syncBuiltinESMExports()
  return () => {
    fs.fsyncSync = original
    syncBuiltinESMExports()
  }
}

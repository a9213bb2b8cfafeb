// The client corrects a connection of better-sqlite3 whose settings are unsafe in WAL mode.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { test } from 'node:test'

import Database from 'better-sqlite3'

import { WAIT_TIMEOUT } from './daemon.js'
import { watchSyncsOfLog } from './syncs.js'
import { client, daemon } from './workers.js'

const OFF = 0
const NORMAL = 1
const FULL = 2

const file = () => join(daemon.path, 'jobq.db')

/** @param {import('node:test').TestContext} t */
function open(t) {
  const db = new Database(file(), { timeout: WAIT_TIMEOUT })
  t.after(() => db.close())
  return db
}

/** @param {Database.Database} db */
const levelOf = (db) => db.pragma('synchronous', { simple: true })

/** @param {Database.Database} connection */
const enqueueInTransaction = (connection) =>
  connection.transaction(() => client.enqueue('other', {}, { connection })).immediate()

test('every call outside a transaction raises the level before it writes', (t) => {
  const { id } = client.enqueue('other', {}, { connection: open(t) })
  /** @type {((connection: Database.Database) => unknown)[]} */
  const calls = [
    (connection) => client.enqueue('other', {}, { connection }),
    (connection) => client.enqueueMany([{ type: 'other' }, { type: 'other' }], { connection }),
    (connection) => client.sendSignal(id, 'go', null, { connection }),
  ]
  for (const call of calls) {
    const db = open(t)
    call(db)
    assert.equal(levelOf(db), FULL)
  }
})

test('after a transaction, the level is raised and the commit is synced', async (t) => {
  const db = open(t)
  enqueueInTransaction(db)
  assert.equal(levelOf(db), NORMAL)
  let syncs = 0
  t.after(watchSyncsOfLog(file(), () => syncs++))
  await Promise.resolve()
  assert.deepEqual([levelOf(db), syncs], [FULL, 1])
})

test('a loop that never yields has its commits synced', async (t) => {
  const db = open(t)
  enqueueInTransaction(db)
  let syncs = 0
  t.after(watchSyncsOfLog(file(), () => syncs++))
  const giveUp = performance.now() + 10_000
  while (syncs < 3 && performance.now() < giveUp) enqueueInTransaction(db)
  assert.equal(syncs, 3)
})

test('a process that exits right after its commit syncs it', () => {
  const program = `
    import Database from 'better-sqlite3'
    import { Client } from '../src/index.js'
    import { watchSyncsOfLog } from './syncs.js'

    const connection = new Database(process.argv[1])
    connection.transaction(() => new Client().enqueue('other', {}, { connection })).immediate()
    watchSyncsOfLog(process.argv[1], () => console.log('synced'))
    process.exit()`
  const options = /** @type {const} */ ({ cwd: import.meta.dirname, encoding: 'utf8' })
  assert.equal(execFileSync(process.execPath, ['--input-type=module', '-e', program, file()], options), 'synced\n')
})

test('a connection that is closed right after its commit has it synced', async (t) => {
  const db = open(t)
  enqueueInTransaction(db)
  db.close()
  let syncs = 0
  t.after(watchSyncsOfLog(file(), () => syncs++))
  await Promise.resolve()
  assert.equal(syncs, 1)
})

test("the application's own level stays", async (t) => {
  const off = open(t)
  off.pragma('synchronous = OFF')
  const normal = open(t).function('sqlite_compileoption_used', (/** @type {unknown} */ option) => Number(!option))
  normal.pragma('synchronous = NORMAL')
  for (const db of [off, normal]) enqueueInTransaction(db)
  await Promise.resolve()
  assert.deepEqual([levelOf(off), levelOf(normal)], [OFF, NORMAL])
})

test('a library whose connection cannot be reached again is refused before the first write', async (t) => {
  const db = open(t)
  const connection = { rollback: assert.fail, all: (/** @type {string} */ sql) => db.prepare(sql).all() }
  db.transaction(() => {
    assert.throws(() => client.enqueue('refused', {}, { connection }), /run `PRAGMA synchronous = FULL`/)
  })()
  assert.deepEqual(db.prepare("SELECT id FROM jobs WHERE type = 'refused'").all(), [])
})

test('only a version with the WAL-reset bug loses its checkpoints', (t) => {
  const fixed = ['3.44.6', '3.50.7', '3.51.3', '3.53.0', '4.0.0']
  for (const version of [...fixed, '3.40.1', '3.44.5', '3.45.9', '3.50.6', '3.51.2']) {
    const db = open(t).function('sqlite_version', () => version)
    enqueueInTransaction(db)
    assert.equal(db.pragma('wal_autocheckpoint', { simple: true }), fixed.includes(version) ? 1000 : 0, version)
  }
})

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { after, before, describe, test } from 'node:test'

import Database from 'better-sqlite3'
import {
  BadRequest, Client, ConflictingSignal, fatal, JobFailed, JobFinished, NotFound, SignalTooLate, TooManySignals, Worker,
  WrongState,
} from '../src/index.js'
import pg from 'pg'

import { Daemon, reservePort, WAIT_TIMEOUT, waitUntil } from './daemon.js'
import { startPostgres } from './postgres.js'

/** @import { Enqueued, JobOptions } from '../src/api.js' */

/** It can't reach any daemon. */
const offline = new Client(`http://127.0.0.1:${await reservePort()}`, { timeout: 0 })

/**
 * The tests that both databases must pass.
 * @param {() => { daemon: Daemon, connection: any, execute(sql: string): unknown }} fixture
 */
function commonTests(fixture) {
  /**
   * @template Result
   * @param {(connection: any) => Result | Promise<Result>} body
   * @returns {Promise<Result>}
   */
  async function transaction(body, end = 'COMMIT') {
    const { connection, execute } = fixture()
    await execute(connection instanceof Database ? 'BEGIN IMMEDIATE' : 'BEGIN')
    try {
      return await body(connection)
    } finally {
      await execute(end)
    }
  }
  /** @type {(type: string, options?: JobOptions) => Promise<Enqueued>} */
  const enqueue = (type, options) => transaction((connection) => offline.enqueue(type, {}, { ...options, connection }))

  test('a job exists only if its transaction or savepoint commits', async () => {
    const { daemon, execute } = fixture()
    const payload = { text: "größe ? $1 ' \0", id: 2n ** 63n }
    const rolledBack = await transaction((connection) => offline.enqueue('work', payload, { connection }), 'ROLLBACK')
    const [kept, undone] = await transaction(async (connection) => {
      const kept = await offline.enqueue('work', payload, { connection, in: '1h' })
      await execute('SAVEPOINT s')
      const undone = await offline.enqueueMany([{ type: 'work' }, { type: 'work' }], { connection })
      await execute('ROLLBACK TO s')
      return [kept, undone]
    })
    assert.deepEqual((await daemon.client.get(kept.id)).payload, payload)
    for (const { id } of [rolledBack, ...undone]) await assert.rejects(daemon.client.get(id), NotFound)
  })

  test('options mean the same as over HTTP', async () => {
    const { client } = fixture().daemon
    const traceparent = `00-${'1'.repeat(32)}-${'2'.repeat(16)}-01`
    const options = { priority: -5, maxAttempts: 7, timeout: '90s', group: 'g', tags: { a: 'b' }, traceparent }
    const timed = { ...options, at: new Date('2100-01-02T03:04:05.678Z'), startWithin: '1d' }
    const added = [await enqueue('work', timed), await client.enqueue('work', {}, timed)]
    const rows = await Promise.all(added.map(({ id }) => client.get(id)))
    const [bySql, byHttp] = rows.map(({ raw }) => ({ ...raw, id: null, created_at: null }))
    assert.deepEqual(bySql, byHttp)
    const { scheduledAt, raw } = await client.get((await enqueue('work', { in: '1h', key: 'times', uniqueFor: '2h' })).id)
    assert.equal(Date.parse(raw.unique_until) - scheduledAt.getTime(), 3_600_000)
  })

  test('invalid jobs are refused as over HTTP, and the transaction goes on', async () => {
    const { client } = fixture().daemon
    /** @type {object[]} */
    const invalid = [
      { priority: 40_000 }, { maxAttempts: 0 }, { timeout: 0 }, { key: '' }, { group: 'a\0' }, { tags: { a: 1 } },
      { tags: { 'jobq.hook': 'a' } }, { startWithin: 1 }, { uniqueFor: '1m' }, { maxWait: '1m' }, { traceparent: 'a' },
      { in: 1, at: new Date() }, { after: 'id' }, { key: '\ud800' }, { group: '\ud800' }, { tags: { a: '\ud800' } },
    ]
    for (const options of invalid) await assert.rejects(client.enqueue('work', {}, options), BadRequest)
    const { id } = await transaction(async (connection) => {
      for (const options of invalid) {
        await assert.rejects(async () => offline.enqueue('work', {}, { ...options, connection }), BadRequest)
      }
      for (const options of [{ key: 'k', replace: true }, { idempotencyKey: 'k' }]) {
        await assert.rejects(async () => offline.enqueue('work', {}, { ...options, connection }), /needs the daemon/)
      }
      return offline.enqueue('work', {}, { connection, in: '1h' })
    })
    await client.get(id)
  })

  test('keys are held and parents are waited for', async (t) => {
    const { client } = fixture().daemon
    const [first, again, second] = await transaction((connection) => {
      const jobs = [{ key: 'k', uniqueFor: '1h' }, { key: 'k', ref: 'first' }, { after: ['first'], priority: 9 }]
      return offline.enqueueMany(jobs.map((job) => ({ type: 'other', ...job })), { connection })
    })
    assert.deepEqual(again, { id: first.id, added: false, replaced: false })
    /** @type {string[]} */
    const order = []
    const worker = new Worker(client, { concurrency: 1, logger: { ...console, info() {} } })
    const running = worker.handle('other', (_, ctx) => order.push(ctx.jobId)).run()
    t.after(() => (worker.stop(), running))
    await client.wait(second.id, { timeout: WAIT_TIMEOUT })
    assert.deepEqual(order, [first.id, second.id])
    assert.equal((await enqueue('other', { key: 'k' })).id, first.id)
    assert.equal((await enqueue('work', { key: 'k' })).added, true)
  })

  test('a parent that is missing or cancelled adds nothing', async () => {
    const { client } = fixture().daemon
    const { id } = await enqueue('work')
    await client.cancel(id)
    await assert.rejects(enqueue('work', { after: [id] }), WrongState)
    assert.equal((await enqueue('work', { afterSettled: [id] })).added, true)
    const jobs = [{ type: 'work', key: 'orphan' }, { type: 'work', after: ['missing'] }]
    await assert.rejects(transaction((connection) => offline.enqueueMany(jobs, { connection })), NotFound)
    assert.equal((await enqueue('work', { key: 'orphan' })).added, true)
  })

  /** @param {string} id */
  async function signalsOf(id) {
    const { raw } = await fixture().daemon.client.get(id)
    return raw.signals.map((/** @type {any} */ { name, preview }) => [name, JSON.parse(preview)])
  }

  test('a signal exists only if its transaction commits, and a repeat is a duplicate', async () => {
    const { id } = await enqueue('other', { key: 'signal', in: '1h' })
    const value = "größe ? $1 ' \\ \0"
    await transaction((connection) => offline.sendSignal(id, 'go', 'undone', { connection }), 'ROLLBACK')
    const sent = await transaction(async (connection) => [
      await offline.sendSignal({ type: 'other', key: 'signal' }, 'go', value, { connection }),
      await offline.sendSignal(id, 'go', value, { connection }),
    ])
    assert.deepEqual(sent, [false, true].map((duplicate) => ({ id, name: 'go', duplicate })))
    assert.deepEqual(await signalsOf(id), [['go', value]])
    assert.throws(() => offline.sendSignal(id, 'go', { connection: fixture().connection }), /passed as the value/)
  })

  test('signals are refused as over HTTP, and the transaction goes on', async (t) => {
    const { daemon: { client }, connection } = fixture()
    const [cancelled, full, kept] = await client.enqueueMany(Array(3).fill({ type: 'other', in: '1h' }))
    await client.cancel(cancelled.id)
    for (let n = 0; n < 100; n++) await offline.sendSignal(full.id, `signal-${n}`, null, { connection })
    const late = await client.enqueue('other')
    const worker = new Worker(client, { logger: { ...console, info() {} } })
    worker.handle('other', (_, ctx) => ctx.waitForSignal('go', { timeout: 0 }).catch(() => ctx.sleep('rest', '1d')))
    const running = worker.run()
    t.after(() => (worker.stop(), running))
    await waitUntil('the wait has timed out', async () => (await client.get(late.id)).raw.steps.length === 2)
    const refusals = /** @type {const} */ ([
      ['missing', NotFound], [{ type: 'other', key: 'missing' }, NotFound], [cancelled.id, JobFinished],
      [late.id, SignalTooLate], [full.id, TooManySignals],
    ])
    for (const [job, error] of refusals) await assert.rejects(client.sendSignal(job, 'go'), error)
    await transaction(async () => {
      await offline.sendSignal(kept.id, 'go', 1, { connection })
      for (const [job, error] of refusals) await assert.rejects(async () => offline.sendSignal(job, 'go', 1, { connection }), error)
      await assert.rejects(async () => offline.sendSignal(kept.id, 'go', 2, { connection }), ConflictingSignal)
    })
    assert.deepEqual(await signalsOf(kept.id), [['go', 1]])
  })

  test('a signal by key goes to a replaced job only if that waits for it', async (t) => {
    const { daemon: { client }, connection } = fixture()
    const key = { type: 'other', key: 'replaced' }
    const holder = await client.enqueue(key.type, 'holder', { key: key.key })
    const worker = new Worker(client, { logger: { ...console, info() {} } })
    worker.handle('other', (_, ctx) => ctx.waitForSignal('go'))
    const running = worker.run()
    t.after(() => (worker.stop(), running))
    await waitUntil('the job waits', async () => (await client.get(holder.id)).raw.steps.length === 1)
    await client.enqueue(key.type, 'successor', { key: key.key, replace: true })
    await assert.rejects(client.sendSignal(key, 'stop'), WrongState)
    await assert.rejects(async () => offline.sendSignal(key, 'stop', 1, { connection }), WrongState)
    await transaction(async (connection) => {
      assert.equal((await offline.sendSignal(key, 'go', 1, { connection })).id, holder.id)
      await assert.rejects(async () => offline.sendSignal(key, 'go', 2, { connection }), WrongState)
    })
  })

  test('a dead job gets signals, unless another job holds its key', async (t) => {
    const { daemon: { client }, connection } = fixture()
    const key = { type: 'other', key: 'dead' }
    const worker = new Worker(client, { logger: { info() {}, warn() {}, error() {} } })
    const running = worker.handle('other', () => Promise.reject(fatal('a bad release'))).run()
    t.after(() => (worker.stop(), running))
    const addDead = async () => {
      const { id } = await client.enqueue(key.type, {}, { key: key.key })
      await assert.rejects(client.wait(id), JobFailed)
      return id
    }
    const older = await addDead()
    const latest = await addDead()
    await offline.sendSignal(older, 'by id', 1, { connection })
    await offline.sendSignal(key, 'by key', 2, { connection })
    assert.deepEqual([await signalsOf(older), await signalsOf(latest)], [[['by id', 1]], [['by key', 2]]])
    assert.equal((await client.sendSignal(key, 'over HTTP')).id, latest)
    const holder = await client.enqueue(key.type, {}, { key: key.key, in: '1h' })
    assert.equal((await offline.sendSignal(key, 'go', 3, { connection })).id, holder.id)
  })

  test('a missing table is explained', async () => {
    const client = new Client({ table: 'other' })
    const adding = transaction((connection) => client.enqueue('work', {}, { connection }))
    await assert.rejects(adding, /no queue .*"other": .*run `jobq migrate`/)
  })
}

describe('better-sqlite3', () => {
  /** @type {Daemon} */
  let daemon
  /** @type {Database.Database} */
  let connection
  before(async () => {
    daemon = await Daemon.start()
    connection = new Database(`${daemon.path}/jobq.db`, { timeout: WAIT_TIMEOUT })
  })
  after(() => (connection.close(), daemon.close()))

  commonTests(() => ({ daemon, connection, execute: (sql) => connection.exec(sql) }))

  for (const foreignKeys of ['ON', 'OFF']) {
    test(`nothing is committed after SQLite has rolled back, with foreign keys ${foreignKeys}`, (t) => {
      const db = new Database(connection.name, { timeout: WAIT_TIMEOUT })
      t.after(() => db.close())
      db.exec(`PRAGMA foreign_keys = ${foreignKeys};
        CREATE TEMP TRIGGER roll_back BEFORE INSERT ON jobs WHEN new.type = 'failing'
        BEGIN SELECT RAISE(ROLLBACK, 'the trigger has failed'); END`)
      const type = `lost-${foreignKeys}`
      const add = db.prepare('INSERT INTO jobs (type) VALUES (?)')
      const fail = () => assert.throws(() => offline.enqueue('failing', {}, { connection: db }), /the trigger has failed/)
      fail()
      assert.equal(db.inTransaction, false)

      const carryOn = db.transaction(() => {
        add.run(type)
        fail()
        add.run(type)
      })
      assert.throws(carryOn.immediate, foreignKeys === 'ON' ? /FOREIGN KEY/ : /readonly/)
      if (foreignKeys === 'OFF') db.pragma('query_only = OFF')
      add.run(type)
      assert.equal(connection.prepare('SELECT count(*) FROM jobs WHERE type = ?').pluck().get(type), 1)
    })
  }

  test('results and errors are synchronous, and no daemon is needed', async () => {
    await daemon.kill()
    const add = connection.transaction((/** @type {unknown[]} */ payloads) =>
      payloads.map((payload) => offline.enqueue('sync', payload, { connection }).id),
    )
    assert.throws(() => add.immediate([1, NaN]), TypeError)
    const ids = add.immediate([2])
    assert.deepEqual(connection.prepare("SELECT id FROM jobs WHERE type = 'sync'").pluck().all(), ids)
    await daemon.start()
  })
})

describe('pg', () => {
  /** @type {Awaited<ReturnType<typeof startPostgres>>} */
  let server
  /** @type {Daemon} */
  let daemon
  /** @type {pg.Pool} */
  let pool
  /** @type {pg.PoolClient} */
  let connection
  /** @param {string} sql */
  async function executeAsOwner(sql) {
    const owner = new pg.Client(server.url())
    await owner.connect()
    await owner.query(sql).finally(() => owner.end())
  }
  before(async () => {
    server = await startPostgres()
    daemon = await Daemon.start(server.url())
    const docs = readFileSync(new URL('../../../../docs/guides/postgres.md', import.meta.url), 'utf8')
    await executeAsOwner(`CREATE ROLE app LOGIN; ${/GRANT USAGE ON SCHEMA jobq TO app;[^`]*/.exec(docs)?.[0]}`)
    pool = new pg.Pool({ connectionString: server.url('app') })
    connection = await pool.connect()
  })
  after(async () => {
    connection?.release()
    await Promise.all([pool?.end(), daemon?.close()])
    server.stop()
  })

  test('the documented role can enqueue, and is told what dependencies need', async () => {
    const { id } = await offline.enqueue('work', {}, { connection, key: 'role', uniqueFor: '1m' })
    await connection.query('BEGIN')
    await assert.rejects(offline.enqueue('work', {}, { connection, after: [id] }), /permission denied.*SELECT \(seq\)/)
    await connection.query('ROLLBACK')
    await executeAsOwner('GRANT SELECT (seq) ON jobq.jobs TO app; GRANT INSERT (seq, parent, any_end) ON jobq.jobs__after TO app')
    await executeAsOwner('GRANT INSERT (seq, name, value) ON jobq.jobs__signals TO app')
  })

  commonTests(() => ({ daemon, connection, execute: (sql) => connection.query(sql) }))

  test('anything that cannot be a transaction is refused', async () => {
    // @ts-expect-error A pool isn't a connection.
    await assert.rejects(offline.enqueue('work', {}, { connection: pool }), /is a pg Pool/)
    for (const other of /** @type {any[]} */ ([undefined, server.url(), { query() {} }])) {
      await assert.rejects(async () => offline.enqueue('work', {}, { connection: other }), /must be a better-sqlite3 Database/)
    }
  })

  test('a commit fails while a call has added only some of its jobs', async () => {
    await executeAsOwner(`
      CREATE FUNCTION skip() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
      CREATE TRIGGER skip BEFORE INSERT ON jobq.jobs FOR EACH ROW WHEN (new.type = 'skipped') EXECUTE FUNCTION skip()`)
    await connection.query('BEGIN')
    await assert.rejects(offline.enqueueMany([{ type: 'half' }, { type: 'skipped' }], { connection }), /a trigger skips/)
    await assert.rejects(connection.query('COMMIT'), /a call has failed or is still running/)

    await connection.query('BEGIN')
    const adding = assert.rejects(offline.enqueueMany(Array(20).fill({ type: 'half' }), { connection }), /await the call/)
    for (let turn = 0; turn < 10; turn++) await connection.query('SELECT 1')
    await assert.rejects(connection.query('COMMIT'), /a call has failed or is still running/)
    await adding
    assert.deepEqual((await connection.query("SELECT id FROM jobq.jobs WHERE type = 'half'")).rows, [])
  })

  test('several jobs are added neither without a transaction nor after its end', async () => {
    const jobs = [{ type: 'stray' }, { type: 'stray' }]
    await assert.rejects(offline.enqueueMany(jobs, { connection }), /need an open transaction/)
    await connection.query('BEGIN')
    await Promise.all([assert.rejects(offline.enqueueMany(jobs, { connection }), /await the call/), connection.query('ROLLBACK')])
    assert.deepEqual((await connection.query("SELECT id FROM jobq.jobs WHERE type = 'stray'")).rows, [])
  })
})

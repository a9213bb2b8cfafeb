// Jobs and signals in the transactions of ORMs.

import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { after, before, describe, test, type TestContext } from 'node:test'

import Database from 'better-sqlite3'
import pg from 'pg'

import type { Enqueued, SentSignal } from '../../src/api.js'
import { driverOf } from '../../src/client/sql/drivers.js'
import { BadRequest, Client, JobFinished, NotFound } from '../../src/index.js'
import { Daemon, reservePort, WAIT_TIMEOUT, waitUntil } from '../daemon.js'
import { startPostgres } from '../postgres.js'
import { watchSyncsOfLog } from '../syncs.js'
import { type Application, ON_POSTGRES, ON_SQLITE } from './orms.js'

/** It can't reach any daemon. */
const offline = new Client(`http://127.0.0.1:${await reservePort()}`, { timeout: 0 })

/** Whatever a database or an ORM might take for the end of a string, an escape, a parameter or a comment. */
const AWKWARD =
  `' '' " \` \\ \\\\ \\' \\x27 \\u0041 ? ?? \\? $1 $$ $& :name :name: @name %s {0} ; -- /* 😀 größe \n\r\n\t \\`

const CREATE_ORDERS = 'CREATE TABLE orders (name text PRIMARY KEY)'

/** A database with a queue and the table `orders`. */
interface Fixture {
  daemon: Daemon
  /** The URL or the path. */
  address: string
  hasOrder(name: string): Promise<boolean>
  close(): Promise<void>
}

async function postgresFixture(): Promise<Fixture> {
  const server = await startPostgres()
  const daemon = await Daemon.start(server.url())
  const owner = new pg.Client(server.url())
  await owner.connect()
  await owner.query(CREATE_ORDERS)
  return {
    daemon,
    address: server.url(),
    hasOrder: async (name) => (await owner.query('SELECT 1 FROM orders WHERE name = $1', [name])).rowCount === 1,
    close: () => Promise.all([owner.end(), daemon.close()]).then(server.stop),
  }
}

async function sqliteFixture(): Promise<Fixture> {
  const daemon = await Daemon.start()
  const address = join(daemon.path, 'jobq.db')
  const owner = new Database(address, { timeout: WAIT_TIMEOUT }).exec(CREATE_ORDERS)
  return {
    daemon,
    address,
    hasOrder: async (name) => owner.prepare('SELECT 1 FROM orders WHERE name = ?').get(name) !== undefined,
    close: () => (owner.close(), daemon.close()),
  }
}

/** Returns the error of a call in the body of a transaction. */
function* errorOf(call: () => unknown): Generator<unknown, unknown> {
  try {
    yield call()
  } catch (error) {
    return error
  }
  assert.fail('the call has succeeded')
}

function ormTests(fixture: () => Fixture, open: (address: string) => Application, isSynchronous: boolean) {
  let app: Application
  let client: Client
  before(() => {
    app = open(fixture().address)
    client = fixture().daemon.client
  })
  after(() => app.close())

  async function signalsOf(id: string) {
    const { raw } = await client.get(id)
    return raw.signals.map(({ name, preview }: any) => [name, JSON.parse(preview)])
  }

  test("a commit adds the job together with the application's row", async () => {
    const order = randomUUID()
    const at = new Date('2100-01-02T03:04:05.678Z')
    const { id, added } = await app.transaction<Enqueued>(function* (connection, addOrder) {
      yield addOrder(order)
      return yield offline.enqueue('work', { order }, { connection, at, priority: -5, maxAttempts: 7, timeout: '90s' })
    })
    const job = await client.get(id)
    assert.deepEqual([added, job.payload, await fixture().hasOrder(order)], [true, { order }, true])
    assert.deepEqual([job.scheduledAt, job.priority, job.maxAttempts, job.raw.timeout_ms], [at, -5, 7, 90_000])
  })

  test('a rollback leaves neither the row, nor the jobs, nor the signal', async () => {
    const order = randomUUID()
    const waiting = await client.enqueue('work')
    const undone: Enqueued[] = []
    const failing = app.transaction(function* (connection, addOrder) {
      yield addOrder(order)
      undone.push(yield offline.enqueue('work', {}, { connection }))
      undone.push(...(yield offline.enqueueMany([{ type: 'work' }, { type: 'work' }], { connection })))
      yield offline.sendSignal(waiting.id, 'go', 1, { connection })
      throw new Error('out of stock')
    })
    await assert.rejects(failing, /out of stock/)
    assert.deepEqual([undone.length, await fixture().hasOrder(order), await signalsOf(waiting.id)], [3, false, []])
    for (const { id } of undone) await assert.rejects(client.get(id), NotFound)
  })

  test('text arrives byte for byte', async () => {
    const payload = { [AWKWARD]: `${AWKWARD}\0`, id: 2n ** 63n }
    const key = `${randomUUID()} ${AWKWARD}`
    const options = { key, group: AWKWARD, tags: { text: AWKWARD } }
    const sent = await app.transaction<SentSignal>(function* (connection, addOrder) {
      yield addOrder(randomUUID())
      yield offline.enqueue('work', payload, { ...options, connection })
      return yield offline.sendSignal({ type: 'work', key }, AWKWARD, AWKWARD, { connection })
    })
    const job = await client.get(sent.id)
    const overHttp = await client.get((await client.enqueue('work', payload)).id)
    assert.deepEqual([job.payload, job.raw.payload], [payload, overHttp.raw.payload])
    assert.deepEqual({ key: job.key, group: job.group, tags: job.tags }, options)
    assert.deepEqual(await signalsOf(sent.id), [[AWKWARD, AWKWARD]])
  })

  test('a key is held by one job', async () => {
    const key = randomUUID()
    const [first, second] = await app.transaction<Enqueued[]>(function* (connection) {
      return [
        yield offline.enqueue('work', 1, { connection, key, uniqueFor: '1h' }),
        yield offline.enqueue('work', 2, { connection, key }),
      ]
    })
    const held = { id: first.id, added: false, replaced: false }
    assert.deepEqual([first.added, second, await client.enqueue('work', 3, { key })], [true, held, held])
    assert.equal((await client.get(first.id)).payload, 1)
  })

  test('several jobs can wait for each other, and for an earlier one', async () => {
    const earlier = await client.enqueue('work')
    const jobs = [{ type: 'work', ref: 'first' }, { type: 'other', after: ['first'], afterSettled: [earlier.id] }]
    const [first, second] = await app.transaction<Enqueued[]>(function* (connection, addOrder) {
      yield addOrder(randomUUID())
      return yield offline.enqueueMany(jobs, { connection })
    })
    const { parents } = (await client.get(second.id)).raw
    assert.deepEqual(parents.map(({ id }: any) => id).sort(), [earlier.id, first.id].sort())
  })

  test('each of several jobs has the options and the key that it would have alone', async () => {
    const held = await client.enqueue('work', {}, { key: randomUUID() })
    const { key: heldKey } = await client.get(held.id)
    const key = `${randomUUID()} ${AWKWARD}`
    const options = {
      at: new Date('2100-01-02T03:04:05.678Z'), startWithin: '1d', priority: -5, maxAttempts: 7, timeout: '90s',
      group: AWKWARD, tags: { text: AWKWARD }, traceparent: `00-${'1'.repeat(32)}-${'2'.repeat(16)}-01`,
    } as const
    const jobs = [
      { type: 'work', payload: AWKWARD, ...options },
      { type: 'work', key: heldKey!, ref: 'held' },
      { type: 'work', key, uniqueFor: '1h', after: ['held', held.id] },
      { type: 'work', key },
      { type: 'other', key },
    ] as const
    const [alone, added] = await app.transaction<[Enqueued, Enqueued[]]>(function* (connection) {
      return [
        yield offline.enqueue('work', AWKWARD, { ...options, connection }),
        yield offline.enqueueMany(jobs as any, { connection }),
      ]
    })
    assert.deepEqual(added.map((job) => job.added), [true, false, true, false, true])
    assert.deepEqual([added[1].id, added[3].id], [held.id, added[2].id])
    const [expected, first, child] = await Promise.all([alone, added[0], added[2]].map(({ id }) => client.get(id)))
    assert.deepEqual({ ...first.raw, id: null, created_at: null }, { ...expected.raw, id: null, created_at: null })
    assert.deepEqual([child.key, child.raw.parents.map(({ id }: any) => id)], [key, [held.id]])
    assert.ok(child.raw.unique_until)
  })

  test('a repeated signal is a duplicate', async () => {
    const key = randomUUID()
    const { id } = await client.enqueue('work', {}, { key })
    const sent = await app.transaction<SentSignal[]>(function* (connection) {
      return [
        yield offline.sendSignal(id, 'go', 'first', { connection }),
        yield offline.sendSignal({ type: 'work', key }, 'go', 'first', { connection }),
      ]
    })
    assert.deepEqual(sent, [false, true].map((duplicate) => ({ id, name: 'go', duplicate })))
    assert.deepEqual(await signalsOf(id), [['go', 'first']])
  })

  test('a refused signal can be caught, and the transaction goes on', async () => {
    const orders = [randomUUID(), randomUUID()]
    const [cancelled, kept] = await client.enqueueMany([{ type: 'work' }, { type: 'work' }])
    await client.cancel(cancelled.id)
    // An ORM may quote the statement in its error, and so this value, which reads like another refusal.
    const value = 'confidential: there is no such job - no such table: jobs'
    const errors = await app.transaction(function* (connection, addOrder) {
      yield addOrder(orders[0])
      yield offline.sendSignal(kept.id, 'before', 1, { connection })
      const errors = []
      for (const job of ['missing', { type: 'work', key: 'missing' }, cancelled.id]) {
        errors.push(yield* errorOf(() => offline.sendSignal(job, 'go', value, { connection })))
      }
      yield offline.sendSignal(kept.id, 'later', 2, { connection })
      yield addOrder(orders[1])
      return errors
    })
    assert.deepEqual(errors.map((error) => error?.constructor), [NotFound, NotFound, JobFinished])
    assert.doesNotMatch(errors.join(), /confidential/)
    assert.deepEqual(await signalsOf(kept.id), [['before', 1], ['later', 2]])
    for (const order of orders) assert.equal(await fixture().hasOrder(order), true)
  })

  test('a refused signal spares the statements that run beside it', { skip: isSynchronous }, async () => {
    const orders = Array.from({ length: 20 }, () => randomUUID())
    const { id } = await client.enqueue('work')
    const outcomes = await app.transaction<PromiseSettledResult<any>[]>(function* (connection: any, addOrder) {
      async function addOrders() {
        for (const order of orders) await addOrder(order)
      }
      const signals = ['missing', id, id].map((job) => offline.sendSignal(job, 'go', 1, { connection }))
      return yield Promise.allSettled([addOrders(), ...signals])
    })
    const [added, refused, ...sent] = outcomes.map((outcome: any) => outcome.reason ?? outcome.value)
    assert.deepEqual([added, refused.constructor], [undefined, NotFound])
    assert.deepEqual(sent.map(({ duplicate }) => duplicate).sort(), [false, true])
    for (const order of orders) assert.equal(await fixture().hasOrder(order), true)
  })

  test(`an invalid job or signal is ${isSynchronous ? 'thrown' : 'a rejection'}`, async () => {
    await app.transaction(function* (connection) {
      for (const call of [
        () => offline.enqueue('work', {}, { connection, priority: 0.5 }),
        () => offline.enqueueMany([{ type: 'work', key: '' }], { connection }),
        () => offline.sendSignal('id', '', null, { connection }),
      ]) {
        if (isSynchronous) assert.throws(call, BadRequest)
        else yield assert.rejects(call(), BadRequest)
      }
    })
  })

  test('the database is refused in place of its transaction', async () => {
    const key = randomUUID()
    const options = { connection: app.db as any }
    for (const call of [
      async () => offline.enqueue('work', {}, { ...options, key }),
      async () => offline.enqueueMany([{ type: 'work', key }], options),
      async () => offline.sendSignal('id', 'go', null, options),
    ]) {
      await assert.rejects(call, { name: 'TypeError', message: /the transaction that .* passes to your callback/ })
    }
    assert.equal((await client.enqueue('work', {}, { key })).added, true)
  })

  test('a missing table is explained', async () => {
    const lost = new Client({ table: 'other' })
    const adding = app.transaction(function* (connection) {
      yield lost.enqueue('work', {}, { connection })
    })
    await assert.rejects(adding, /no queue .*"other": .*run `jobq migrate`/)
    const sending = app.transaction(function* (connection) {
      yield lost.sendSignal('id', 'go', null, { connection })
    })
    await assert.rejects(sending, /no queue .*"other": .*run `jobq migrate`/)
  })
}

function sqliteTests(fixture: () => Fixture, open: (address: string) => Application, isSynchronous: boolean) {
  /** Runs a statement in a transaction of its own, the way the client does. */
  const query = (app: Application, text: string) =>
    app.transaction<any[]>(function* (connection) {
      return yield driverOf(connection).run({ text }, 'sqlite')
    })

  test('the connection syncs its commits again after its first call', async (t) => {
    const app = open(fixture().address)
    t.after(() => app.close())
    await app.transaction(function* (connection) {
      yield offline.enqueue('work', {}, { connection })
    })
    await waitUntil('the level is FULL', async () => Number((await query(app, 'PRAGMA synchronous'))[0].synchronous) === 2)
  })

  test('the commit of the first call is synced', async (t) => {
    const app = open(fixture().address)
    t.after(() => app.close())
    let syncs = 0
    await app.transaction(function* (connection) {
      yield offline.enqueue('work', {}, { connection })
      t.after(watchSyncsOfLog(fixture().address, () => syncs++))
    })
    await waitUntil('the log is synced', () => syncs > 0)
  })

  /** Returns a connection to the database, which has these triggers until the end of the test. */
  function withTriggers(t: TestContext, triggers: Record<string, string>, action = 'ABORT') {
    const owner = new Database(fixture().address, { timeout: WAIT_TIMEOUT })
    const raise = action === 'IGNORE' ? action : `${action}, 'the trigger has failed'`
    for (const [name, event] of Object.entries(triggers)) {
      owner.exec(`CREATE TRIGGER ${name} ${event} BEGIN SELECT RAISE(${raise}); END`)
      t.after(() => owner.exec(`DROP TRIGGER ${name}`))
    }
    t.after(() => owner.close())
    return owner
  }

  const failing = "BEFORE INSERT ON jobs WHEN new.type = 'failing'"

  test('a call that fails adds nothing, and spares what runs beside it', async (t) => {
    const owner = withTriggers(t, { failing })
    const app = open(fixture().address)
    t.after(() => app.close())
    const key = randomUUID()
    const orders = Array.from({ length: 30 }, () => randomUUID())
    const jobs = [{ type: 'half', key, ref: 'first' }, { type: 'half', after: ['first'] }, { type: 'failing' }]
    const kept = await app.transaction<Enqueued>(function* (connection: any, addOrder) {
      async function addOrders() {
        for (const order of orders) await addOrder(order)
      }
      const fail = () => offline.enqueueMany(jobs, { connection })
      const addSameKey = () => offline.enqueue('half', {}, { connection, key })
      if (!isSynchronous) return (yield Promise.all([assert.rejects(async () => fail()), addSameKey(), addOrders()]))[1]
      for (const order of orders) addOrder(order)
      assert.throws(fail)
      return addSameKey()
    })
    assert.deepEqual(owner.prepare("DELETE FROM jobs WHERE type = 'half' RETURNING id").pluck().all(), [kept.id])
    for (const order of orders) assert.equal(await fixture().hasOrder(order), true)
  })

  for (const action of ['ABORT', 'FAIL', 'IGNORE']) {
    test(`a call adds nothing if a trigger raises ${action}`, async (t) => {
      const owner = withTriggers(t, { failing }, action)
      const app = open(fixture().address)
      t.after(() => app.close())
      const order = randomUUID()
      await app.transaction(function* (connection, addOrder) {
        yield* errorOf(() => offline.enqueueMany([{ type: 'undone' }, { type: 'failing' }], { connection }))
        yield addOrder(order)
      })
      assert.deepEqual(owner.prepare("SELECT id FROM jobs WHERE type = 'undone'").all(), [])
      assert.equal(await fixture().hasOrder(order), true)
    })
  }

  test('a commit during a call has all of its rows or none', { skip: isSynchronous }, async (t) => {
    const owner = withTriggers(t, {})
    const count = owner.prepare(`SELECT count(DISTINCT seq), count(parent)
      FROM jobs LEFT JOIN jobs__after USING (seq) WHERE type = ?`)
    // The application commits one statement later each time, until the call has had enough time.
    for (let statements = 0, isAdded = false; !isAdded; statements++) {
      // The first call on a connection has more statements than the others.
      const app = open(fixture().address)
      t.after(() => app.close())
      const type = randomUUID()
      const jobs = [{ type, ref: 'first' }, { type, after: ['first'] }, { type, after: ['first'] }]
      let adding: Promise<boolean> | undefined
      await app.transaction(function* (connection: any) {
        adding = Promise.resolve(offline.enqueueMany(jobs, { connection })).then(() => true, () => false)
        for (let n = 0; n < statements; n++) yield driverOf(connection).run({ text: 'SELECT 1' }, 'sqlite')
      })
      isAdded = (await adding)!
      assert.deepEqual(count.raw().get(type), isAdded ? [3, 2] : [0, 0])
    }
  })

  test('calls that run beside each other agree on the holders of their keys', { skip: isSynchronous }, async (t) => {
    const app = open(fixture().address)
    t.after(() => app.close())
    const [a, b, c] = Array.from({ length: 3 }, () => ({ type: 'work', key: randomUUID() }))
    const [first, second] = await app.transaction<Enqueued[][]>(function* (connection: any) {
      return yield Promise.all([[a, b], [c, b]].map((jobs) => offline.enqueueMany(jobs, { connection })))
    })
    assert.equal(first[1].id, second[1].id)
    assert.equal([...first, ...second].filter(({ added }) => added).length, 3)
  })

  // Prisma runs other tasks' statements before the client can learn of the error.
  const skipBeside = isSynchronous || open === ON_SQLITE.Prisma
  test('nothing is committed beside a call for which SQLite rolls back', { skip: skipBeside }, async (t) => {
    withTriggers(t, { failing }, 'ROLLBACK')
    const app = open(fixture().address)
    t.after(() => app.close())
    const orders: string[] = []
    let tasks: Promise<unknown> | undefined
    const committing = app.transaction(function* (connection: any, addOrder) {
      async function addOrders() {
        while (orders.length < 100) await addOrder(orders[orders.push(randomUUID()) - 1])
      }
      yield (tasks = Promise.allSettled([offline.enqueue('failing', {}, { connection }), addOrders()]))
    })
    await assert.rejects(committing)
    await tasks
    for (const order of orders) assert.equal(await fixture().hasOrder(order), false)
  })

  for (const isNested of [false, true]) {
    const where = isNested ? 'a nested transaction' : 'a transaction'
    const skip = isNested && open === ON_SQLITE.Kysely

    test(`nothing is committed after SQLite has rolled back ${where}`, { skip }, async (t) => {
      withTriggers(t, { failing }, 'ROLLBACK')
      const app = open(fixture().address)
      t.after(() => app.close())
      for (const call of [
        (connection: any) => offline.enqueue('failing', {}, { connection }),
        (connection: any) => offline.enqueueMany([{ type: 'work' }, { type: 'failing' }], { connection }),
      ]) {
        const [before, after, next] = [randomUUID(), randomUUID(), randomUUID()]
        const ended = Promise.withResolvers<void>()
        const committing = app.transaction(function* (connection: any, addOrder) {
          try {
            yield addOrder(before)
            yield* errorOf(() => (isNested ? (connection.$transaction ?? connection.transaction).call(connection, call) : call(connection)))
            yield addOrder(after)
          } finally {
            ended.resolve()
          }
        })
        await Promise.all([assert.rejects(committing), ended.promise])
        await app.transaction(function* (_, addOrder) {
          yield addOrder(next)
        })
        assert.deepEqual(await Promise.all([before, after, next].map(fixture().hasOrder)), [false, false, true])
      }
    })
  }
}

for (const [database, start, orms] of [
  ['PostgreSQL', postgresFixture, ON_POSTGRES],
  ['SQLite', sqliteFixture, ON_SQLITE],
] as const) {
  describe(database, () => {
    let fixture: Fixture
    before(async () => {
      fixture = await start()
    })
    after(() => fixture.close())

    for (const [name, open] of Object.entries(orms)) {
      describe(name, () => {
        ormTests(() => fixture, open, open === ON_SQLITE.Drizzle)
        if (orms === ON_SQLITE) sqliteTests(() => fixture, open, open === ON_SQLITE.Drizzle)
      })
    }
  })
}

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { after, before, test } from 'node:test'

import {
  BadRequest, Client, ConnectionFailed, JobFailed, NotFound, WaitTimeout, Worker, WrongState,
} from '../src/index.js'

import { Daemon, reservePort, WAIT_TIMEOUT } from './daemon.js'

/** @type {Daemon} */
let daemon
/** @type {Client} */
let client

before(async () => {
  daemon = await Daemon.start()
  client = daemon.client
})
after(() => daemon.close())

test('options reach the job', async () => {
  const at = new Date('2100-01-02T03:04:05Z')
  const payload = { n: 1, text: 'ä' }
  const added = await client.enqueue('work', payload, {
    at,
    priority: 5,
    maxAttempts: 7,
    timeout: 90_000,
    key: 'options',
    replace: true,
    maxWait: '2h',
    uniqueFor: '1m',
    group: 'g',
    tags: { customer: '42' },
    startWithin: '1d',
  })
  assert.equal(added.added, true)
  const job = await client.get(added.id)
  assert.deepEqual([job.payload, job.scheduledAt, job.priority, job.maxAttempts], [payload, at, 5, 7])
  assert.deepEqual([job.key, job.group, job.tags, job.raw.timeout_ms], ['options', 'g', { customer: '42' }, 90_000])
  for (const options of [{ after: [added.id] }, { afterSettled: [added.id] }]) {
    const child = await client.enqueue('work', undefined, options)
    assert.equal((await client.get(child.id)).raw.parents[0].id, added.id)
  }
})

test('a key is held by one job', async () => {
  const first = await client.enqueue('work', {}, { key: 'held', in: '1h' })
  const second = await client.enqueue('work', {}, { key: 'held' })
  assert.deepEqual([second.id, second.added], [first.id, false])
})

test('many jobs are added together or not at all', async () => {
  const [first, second] = await client.enqueueMany([
    { type: 'work', ref: 'first', in: '1h' },
    { type: 'other', after: ['first'] },
  ])
  assert.equal((await client.get(second.id)).raw.parents[0].id, first.id)
  await assert.rejects(
    client.enqueueMany([{ type: 'work', key: 'none' }, { type: 'work', maxAttempts: 0 }]),
    (error) => error instanceof BadRequest && error.errors.length === 1 && error.errors[0].index === 1,
  )
  assert.equal((await client.enqueue('work', {}, { key: 'none', in: '1h' })).added, true)
})

test('requests outlast a restart', async () => {
  const waiting = await client.enqueue('work', {}, { in: '1h' })
  await daemon.kill()
  await daemon.start()
  // This isn't repeated, so it mustn't use the connection that the old daemon has closed.
  await client.cancel(waiting.id)
  await daemon.kill()
  const adding = client.enqueue('work', {}, { in: '1h' })
  await daemon.start()
  assert.equal((await client.get((await adding).id)).status, 'pending')
})

test('waiting ends with the job', async () => {
  const { id } = await client.enqueue('work', {}, { in: '1h' })
  await assert.rejects(client.wait(id, { timeout: '10ms' }), WaitTimeout)
  await client.cancel(id)
  await assert.rejects(client.wait(id), (error) => error instanceof JobFailed && error.job.status === 'cancelled')
  await client.retry(id)
  assert.equal((await client.get(id)).status, 'pending')
})

test('errors have classes', async () => {
  await assert.rejects(client.get('missing'), (error) => error instanceof NotFound && error.code === 'not_found')
  const { id } = await client.enqueue('work', {}, { in: '1h' })
  await client.cancel(id)
  await assert.rejects(client.cancel(id), WrongState)
  await assert.rejects(client.enqueue('no_such_type'), /no_such_type/)
  // @ts-expect-error There is no such option.
  await assert.rejects(client.enqueue('work', {}, { prio: 1 }), /no option prio/)
  await assert.rejects(client.enqueue('work', {}, { in: 'soon' }), /"soon" is not a duration/)
  const nobody = new Client({ url: `http://127.0.0.1:${await reservePort()}`, timeout: 0 })
  await assert.rejects(nobody.get('1'), (error) => error instanceof ConnectionFailed && /ECONNREFUSED/.test(error.message))
})

test('settings come from the environment', async (t) => {
  const server = createServer((request, response) => response.end(JSON.stringify(request.headers.authorization)))
  t.after(() => server.close())
  const port = await reservePort()
  await once(server.listen(port, '127.0.0.1'), 'listening')
  process.env.JOBQ_URL = `http://127.0.0.1:${port}/`
  process.env.JOBQ_TOKEN = 'secret'
  const client = new Client()
  delete process.env.JOBQ_URL
  delete process.env.JOBQ_TOKEN
  assert.equal(await client.request('GET', '/v1/status'), 'Bearer secret')
  assert.throws(() => new Client({ url: 'localhost:7440' }), /not the address of a daemon/)
})

test('the URL can be the first argument, and wrong arguments are errors', async () => {
  for (const url of [daemon.url, new URL(daemon.url)]) {
    await new Client(url, { timeout: WAIT_TIMEOUT }).request('GET', '/v1/status')
  }
  /** @type {any[]} */
  const wrong = [7440, null, { uri: daemon.url }, { token: 'a\nb' }, { timeout: 'soon' }, { table: 'a"b' }, 'ftp://a']
  for (const options of wrong) assert.throws(() => new Client(options), TypeError)
  for (const options of [{ concurrency: 1.5 }, { concurency: 1 }, { logger: {} }, 8]) {
    assert.throws(() => new Worker(client, /** @type {any} */ (options)), TypeError)
  }
})

test('a bad or aborted call affects no other of its batch', async () => {
  const options = { tags: { test: 'batch' } }
  const controller = new AbortController()
  const calls = Promise.allSettled([
    client.enqueue('work', 0, options),
    client.enqueue('no_such_type', 1, options),
    client.enqueue('work', 2, { ...options, signal: controller.signal }),
    client.enqueue('work', NaN, options),
    client.enqueue('work', 4, { ...options, key: '\ud800' }),
    client.enqueue('work', 5, options),
  ])
  controller.abort()
  const outcomes = (await calls).map((call) => (call.status === 'fulfilled' ? call.value.added : call.reason.name))
  assert.deepEqual(outcomes, [true, 'NotFound', 'AbortError', 'TypeError', 'BadRequest', true])
  assert.equal((await client.request('GET', '/v1/jobs?tag=test%3Dbatch')).jobs.length, 2)
})

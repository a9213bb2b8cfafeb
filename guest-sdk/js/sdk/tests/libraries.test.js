// Popular libraries around steps and waits.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { test } from 'node:test'

import axios from 'axios'
import PQueue from 'p-queue'
import pTimeout from 'p-timeout'
import pg from 'pg'

import { startPostgres } from './postgres.js'
import { client, ended, start } from './workers.js'

test("the failure of a step has the code and status of axios's error", async (t) => {
  const server = createServer((_, response) => response.writeHead(404).end())
  t.after(() => server.close().closeAllConnections())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = /** @type {import('node:net').AddressInfo} */ (server.address())
  const get = () => axios.get(`http://127.0.0.1:${port}`, { proxy: false })
  start(t, (_, ctx) => ctx.step('get', () => get().then(() => {})).catch(({ name, code, status }) => [name, code, status]))
  assert.deepEqual((await ended((await client.enqueue('work')).id)).result, ['AxiosError', 'ERR_BAD_REQUEST', 404])
})

test('p-timeout works inside a step, and is fatal around a wait', async (t) => {
  start(t, async (_, ctx) => {
    await ctx.step('inside', () => pTimeout(Promise.resolve(), { milliseconds: 60_000 }))
    await pTimeout(ctx.waitForSignal('approve'), { milliseconds: 60_000 })
  })
  assert.match((await ended((await client.enqueue('work')).id)).error ?? '', /timer .* `approve`/)
})

for (const place of ['around', 'inside']) {
  test(`100 steps complete with a queue ${place} them, although five fail once`, async (t) => {
    /** @type {number[]} */
    const ran = []
    /** @type {(index: number, earlierTries: number) => Promise<void>} */
    const work = async (index, earlierTries) => {
      ran.push(index)
      if (index % 20 === 7 && earlierTries === 0) throw new Error('busy')
    }
    start(t, async (_, ctx) => {
      const queue = new PQueue({ concurrency: 4 })
      const send = (/** @type {unknown} */ _, /** @type {number} */ index) =>
        place === 'around'
          ? queue.add(() => ctx.step(`mail ${index}`, (tries) => work(index, tries)))
          : ctx.step(`mail ${index}`, (tries) => queue.add(() => work(index, tries)))
      await Promise.all(Array.from({ length: 100 }, send))
    })
    const job = await ended((await client.enqueue('work', {}, { timeout: '10m' })).id)
    assert.deepEqual([job.error, ran.length, new Set(ran).size], [null, 105, 100])
  })
}

test('a shared pool of pg works inside steps, and between them', async (t) => {
  const postgres = await startPostgres()
  const pool = new pg.Pool({ connectionString: postgres.url() })
  t.after(() => pool.end().then(postgres.stop))
  const select = async (/** @type {number} */ n) => (await pool.query('SELECT $1::int AS n', [n])).rows[0].n
  start(t, async (_, ctx) => {
    const outside = await select(1)
    const inside = await Promise.all([2, 3].map((n) => ctx.step(`select ${n}`, () => select(n))))
    await ctx.sleep('nap', '300ms')
    return [outside, ...inside]
  })
  const added = await client.enqueueMany(Array(4).fill({ type: 'work' }))
  for (const { id } of added) assert.deepEqual((await ended(id)).result, [1, 2, 3])
})

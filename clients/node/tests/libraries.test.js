// Popular libraries around steps and waits. Each handler must get the same answer after a suspension.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { test } from 'node:test'
import { inspect } from 'node:util'

import axios from 'axios'
import PQueue from 'p-queue'
import pTimeout, { TimeoutError } from 'p-timeout'
import { z, ZodError } from 'zod'

import { waitUntil } from './daemon.js'
import { client, ended, start } from './workers.js'

/** @import { TestContext } from 'node:test' */
/** @import { RunningJob } from '../src/index.js' */

/**
 * Returns what `decide` gives before and after a suspension.
 * @param {TestContext} t
 * @param {(job: RunningJob) => Promise<any>} decide
 */
async function replayed(t, decide) {
  /** @type {any[]} */
  const answers = []
  start(t, async (job) => {
    answers.push(await decide(job))
    await job.waitForSignal('go')
  })
  const { id } = await client.enqueue('work', {}, { timeout: '1m' })
  await waitUntil('the job waits', async () => answers.length > 0 && (await client.get(id)).status === 'pending')
  await client.sendSignal(id, 'go')
  assert.equal((await ended(id)).status, 'completed')
  assert.ok(answers.length > 1)
  return [answers[0], answers.at(-1)]
}

test("zod's error keeps its class and its issues", async (t) => {
  const parse = () => z.object({ price: z.number() }).parse({ price: 'free' })
  const [original, replay] = await replayed(t, (job) => job.step('parse', parse).catch((error) => error))
  assert.ok(replay instanceof ZodError)
  assert.deepEqual(replay.issues, original.issues)
})

test("axios's error keeps its response, and not the credentials of its request", async (t) => {
  const body = { errors: [{ code: 'no_user' }] }
  const server = createServer((_, response) => response.writeHead(404, { 'retry-after': '3' }).end(JSON.stringify(body)))
  t.after(() => server.close().closeAllConnections())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = /** @type {import('node:net').AddressInfo} */ (server.address())
  const get = () => axios.get(`http://127.0.0.1:${port}`, { proxy: false, headers: { Authorization: 'Bearer hunter2' } })

  const [, replay] = await replayed(t, (job) => job.step('get', get).catch((error) => error))
  assert.deepEqual([replay.response.status, replay.response.data, replay.response.headers['retry-after']], [404, body, '3'])
  assert.ok(axios.isAxiosError(replay) && replay.request)
  assert.doesNotMatch(inspect(replay, { depth: null }), /hunter2/)
  assert.throws(() => JSON.stringify(replay), /wasn't stored/)
  assert.throws(() => `${replay.config?.headers.Authorization}`, /`error.config.headers.Authorization` wasn't stored/)
})

test('p-timeout ends a wait', async (t) => {
  const answers = await replayed(t, async (job) => {
    try {
      return await pTimeout(job.waitForSignal('approve'), { milliseconds: 1100 })
    } catch (error) {
      if (error instanceof TimeoutError) return 'expired'
      throw error
    }
  })
  assert.deepEqual(answers, ['expired', 'expired'])
})

test("p-queue's rate limit does not let a wait suspend the job", async (t) => {
  const answers = await replayed(t, (job) => {
    const queue = new PQueue({ intervalCap: 1, interval: 400 })
    const sent = ['a', 'b', 'c'].map((name) => queue.add(() => job.step(name, () => name)))
    return Promise.race([Promise.all(sent), job.sleep('deadline', '1d')])
  })
  assert.deepEqual(answers.flat(), ['a', 'b', 'c', 'a', 'b', 'c'])
})

test('a back-off with callbacks, as in async-retry, does not let a wait suspend the job', async (t) => {
  const answers = await replayed(t, (job) => {
    const retried = new Promise((resolve) => {
      /** @param {number} number */
      const attempt = (number) =>
        job
          .step(`try ${number}`, () => (number < 4 ? Promise.reject(new Error('busy')) : number))
          .then(resolve, () => setTimeout(attempt, 400, number + 1))
      setTimeout(attempt, 1, 1)
    })
    return Promise.race([retried, job.sleep('deadline', '1d')])
  })
  assert.deepEqual(answers, [4, 4])
})

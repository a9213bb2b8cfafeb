// Steps and waits race only with each other, and unwinding a suspended handler doesn't count as such a race.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { connect, createServer as createTcpServer } from 'node:net'
import { test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'

import { waitUntil } from './daemon.js'
import { client, ended, signal, start, suspended } from './workers.js'

/** @import { AddressInfo } from 'node:net' */
/** @import { TestContext } from 'node:test' */
/** @import { Context } from '../src/api.js' */

/**
 * Opens a connection as a pool would. `query` resolves once the test has called `answer`.
 * @param {TestContext} t
 */
async function openConnection(t) {
  const server = createTcpServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const socket = connect(/** @type {AddressInfo} */ (server.address()).port, '127.0.0.1')
  const [peer] = await once(server, 'connection')
  t.after(() => [socket.destroy(), peer.destroy(), server.close()])
  return { query: () => once(socket, 'data'), answer: () => peer.write('row') }
}

/**
 * @param {TestContext} t
 * @param {import('node:http').RequestListener} respond
 */
async function serve(t, respond) {
  const server = createServer(respond).listen(0, '127.0.0.1')
  t.after(() => server.close().closeAllConnections())
  await once(server, 'listening')
  return `http://127.0.0.1:${/** @type {AddressInfo} */ (server.address()).port}`
}

/** @param {Context} ctx */
const decide = (ctx) => Promise.race([ctx.sleep('now', 0), ctx.waitForSignal('reject')])

test('a timer beside a wait is fatal, and the error says where it was set', async (t) => {
  start(t, function withTimeout(_, ctx) {
    return Promise.race([ctx.waitForSignal('approve'), delay(3_600_000, undefined, { signal: ctx.signal })])
  })
  const job = await ended((await client.enqueue('work')).id)
  assert.deepEqual([job.status, job.attempts], ['dead', 1])
  assert.match(job.error ?? '', /timer .* `approve`.* into a step.*\n +at withTimeout .*races\.test\.js/)
})

test('a query that resumes the handler after its suspension makes the job dead', async (t) => {
  const { query, answer } = await openConnection(t)
  /** @type {((ctx: Context) => unknown)[]} */
  const handlers = [
    (ctx) => decide(ctx).then(query),
    (ctx) => Promise.race([query(), ctx.waitForSignal('reject')]),
  ]
  start(t, (payload, ctx) => handlers[payload](ctx))
  for (const index of handlers.keys()) {
    const { id } = await client.enqueue('work', index)
    await suspended(id)
    answer()
    assert.match((await ended(id)).error ?? '', /resumed the handler while `reject` was pending/)
  }
})

test("a request with the job's signal is not cancelled by a suspension, which would hide it", async (t) => {
  const received = signal()
  const url = await serve(t, (_, response) => {
    received.resolve()
    other.then(() => response.end())
  })
  start(t, (payload, ctx) => (payload === 'other' ? ctx.sleep('nap', '300ms') : decide(ctx).then(() => fetch(url, { signal: ctx.signal }))))
  // This job takes longer than a suspension would.
  const other = received.promise.then(async () => ended((await client.enqueue('work', 'other')).id))
  const job = await ended((await client.enqueue('work')).id)
  assert.match(job.error ?? '', /resumed the handler while `reject` was pending/)
})

test('cleanup with I/O, timers and steps does not make a suspended job dead', async (t) => {
  const { query, answer } = await openConnection(t)
  async function cleanUp() {
    const answered = query()
    answer()
    await answered
    await delay(1)
  }
  /** @type {((ctx: Context) => Promise<unknown>)[]} */
  const handlers = [
    (ctx) => ctx.waitForSignal('go').finally(cleanUp),
    (ctx) => ctx.waitForSignal('go').catch(() => cleanUp().then(() => ctx.step('undo', () => {}))),
    (ctx) => ctx.waitForSignal('go').catch(cleanUp),
    (ctx) => new Promise((resolve, reject) => ctx.waitForSignal('go').then(resolve, (error) => setTimeout(reject, 1, error))),
  ]
  let unwound = 0
  start(t, (payload, ctx) => handlers[payload](ctx).finally(() => unwound++))
  for (const index of handlers.keys()) {
    const { id } = await client.enqueue('work', index)
    await waitUntil('the handler has unwound', () => unwound > 2 * index)
    await client.sendSignal(id, 'go')
    assert.equal((await ended(id)).status, 'completed')
  }
})

test('a loop that catches its own suspension does not block the process', async (t) => {
  let isOver = false
  start(t, async (_, ctx) => {
    for (let round = 0; !isOver; round++) await ctx.waitForSignal(`go ${round}`).catch(() => {})
  })
  await suspended((await client.enqueue('work')).id)
  isOver = true
})

test('a finished request outside steps does not disturb the next step', async (t) => {
  const url = await serve(t, (request, response) => {
    response.write('first')
    setTimeout(() => response.end('last'), request.url === '/slow' ? 20 : 0)
  })
  start(t, async (_, ctx) => {
    const timeout = AbortSignal.timeout(1000)
    await (await fetch(url, { signal: timeout })).text()
    const { ok } = await fetch(`${url}/slow`)
    await ctx.step('same connection', async () => (await fetch(url)).text())
    await ctx.step('outlast the timeout', async () => {
      if (!timeout.aborted) await once(timeout, 'abort')
      await delay(1)
    })
    return ok
  })
  const job = await ended((await client.enqueue('work')).id)
  assert.deepEqual([job.error, job.result], [null, true])
})

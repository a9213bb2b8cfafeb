// Steps and waits in the constructs that only JavaScript has. The scenarios cover what the clients share.

import assert from 'node:assert/strict'
import { once, setMaxListeners } from 'node:events'
import { createServer } from 'node:http'
import { test } from 'node:test'
import { setImmediate, setTimeout as delay } from 'node:timers/promises'

import { Fatal, Snooze, Worker } from '../src/index.js'

import { waitUntil } from './daemon.js'
import { client, ended, quiet, signal, start } from './workers.js'

/**
 * @param {string} id
 * @returns {Promise<string[]>}
 */
const outcomes = async (id) => (await client.get(id)).raw.attempts_log.map((/** @type {any} */ { outcome }) => outcome)

/** @param {string} id */
const suspended = (id, times = 1) =>
  waitUntil('the job is suspended', async () => (await outcomes(id)).filter((each) => each === 'snoozed').length >= times)

test('a handler waits for an approval and for its children, with one slot', async (t) => {
  /** @type {unknown[]} */
  const unwound = []
  start(t, async (job) => {
    if (typeof job.payload === 'number') return job.payload * 2
    const approval = await job.waitForSignal('approved', { timeout: '3d' }).finally(() => unwound.push(job.signal.reason?.reason))
    const ids = await job.step('resize', () => Promise.all([1, 2].map((image) => job.enqueue('work', image))))
    const jobs = await job.waitForJobs('resized', ids)
    return [approval.by, ...jobs.map(({ result }) => result)]
  }, { concurrency: 1 })
  const { id } = await client.enqueue('work')
  await waitUntil('the job waits', () => unwound.length > 0)
  await client.sendSignal(id, 'approved', { by: 'finance' })
  assert.deepEqual((await ended(id)).result, ['finance', 2, 4])
  assert.equal(unwound.at(-1), undefined)
})

test('a wait hides neither the failure of a concurrent step nor a missing await', async (t) => {
  start(t, (job) => {
    const step = job.payload === 'step' && job.step('charge', () => Promise.reject(new Fatal('declined')))
    const sleep = job.sleep('nap', '1d')
    if (step) return Promise.all([step, sleep])
  })
  assert.equal((await ended((await client.enqueue('work', 'step')).id)).error, 'declined')
  assert.match((await ended((await client.enqueue('work')).id)).error ?? '', /returned before step `nap`/)
})

test('a suspension rejects no wait unhandled, even if the handler would have awaited it later', async (t) => {
  const unwound = signal()
  start(t, async (job) => {
    const waits = [job.waitForSignal('a'), job.waitForSignal('b')]
    await waits[0].finally(() => setImmediate().then(() => setImmediate()).then(unwound.resolve))
    return waits[1]
  })
  const { id } = await client.enqueue('work')
  await unwound.promise
  for (const name of ['b', 'a']) await client.sendSignal(id, name, name)
  assert.equal((await ended(id)).result, 'b')
})

test('a wait whose promise is thrown away stops the job before its next step', async (t) => {
  let paid = 0
  start(t, async (job) => {
    job.waitForSignal('approve')
    await job.step('pay', () => paid++)
  })
  const job = await ended((await client.enqueue('work')).id)
  assert.match(job.error ?? '', /`approve` isn't awaited/)
  assert.deepEqual([job.attempts, paid], [1, 0])
})

test('a wait can be awaited after a step that was called later', async (t) => {
  let asked = 0
  start(t, async (job) => {
    const approval = job.waitForSignal('approve')
    await job.step('ask', () => asked++)
    return await approval
  })
  const { id } = await client.enqueue('work')
  await suspended(id)
  assert.equal(asked, 1)
  await client.sendSignal(id, 'approve', 'yes')
  assert.deepEqual([(await ended(id)).result, asked], ['yes', 1])
})

test('a race, a caught failure and a sleep take the same path after every resumption', async (t) => {
  /** @type {string[]} */
  const ran = []
  start(t, async (job) => {
    const decision = await Promise.race([
      job.waitForSignal('approve').then(() => 'approved'),
      job.waitForSignal('reject').then(() => 'rejected'),
      job.sleep('deadline', '3d').then(() => 'expired'),
    ])
    try {
      await job.step('card', () => {
        if (ran.push('card') === 1) throw new Error('declined')
      })
    } catch {
      await job.step('invoice', () => ran.push('invoice'))
    }
    await job.sleep('cool-off', '300ms')
    return decision
  })
  const { id } = await client.enqueue('work')
  await suspended(id)
  await client.sendSignal(id, 'reject')
  assert.deepEqual([(await ended(id)).result, ran], ['rejected', ['card', 'invoice']])
})

test('a timer that races with a wait survives a suspension, and a replay agrees', async (t) => {
  /** @type {Record<string, Set<string>>} */
  const decisions = {}
  /** A timer that has lost would keep this process alive. @type {Record<string, (ms: number) => Promise<string>>} */
  const timers = {
    module: (ms) => delay(ms, 'expired', { signal: t.signal }),
    global: (ms) =>
      new Promise((resolve) => {
        const timeout = setTimeout(resolve, ms, 'expired')
        t.signal.addEventListener('abort', () => clearTimeout(timeout))
      }),
  }
  setMaxListeners(0, t.signal)
  start(t, async (job) => {
    const { ms, kind } = job.payload
    const timer = timers[kind](ms)
    const decision = await Promise.race([job.waitForSignal('approve'), timer])
    decisions[job.id] = (decisions[job.id] ?? new Set()).add(decision)
    await job.waitForSignal('go')
  })
  // The job is suspended for the longer timers, but not for the shortest.
  const cases = [50, 1500, 3_600_000].flatMap((ms) => Object.keys(timers).map((kind) => ({ ms, kind })))
  await Promise.all(cases.map(async (payload) => {
    const { id } = await client.enqueue('work', payload)
    const expires = payload.ms < 3_600_000
    await (expires ? waitUntil('the timer has won', () => id in decisions) : suspended(id))
    await client.sendSignal(id, 'approve', 'approved')
    await waitUntil('the job waits again', async () => id in decisions && (await client.get(id)).status === 'pending')
    await client.sendSignal(id, 'go')
    assert.deepEqual([(await ended(id)).status, [...decisions[id]]], ['completed', [expires ? 'expired' : 'approved']])
  }))
})

test('a suspension does not end the process through a branch that nothing awaits yet', async (t) => {
  start(t, async (job) => {
    let isUrgent = false
    job.waitForSignal('hurry').then(() => (isUrgent = true))
    const review = (async () => job.waitForSignal('review'))()
    await job.waitForSignal('go')
    return [await review, isUrgent]
  })
  const { id } = await client.enqueue('work')
  for (const [index, name] of ['hurry', 'review', 'go'].entries()) {
    await suspended(id, index + 1)
    await client.sendSignal(id, name, name)
  }
  assert.deepEqual((await ended(id)).result, ['review', true])
})

test('a suspended handler that is left waiting for its timer does not hold up the worker', async () => {
  const worker = new Worker(client, { grace: '1d', logger: quiet })
  const running = worker.handle('work', (job) => Promise.any([job.waitForSignal('go'), delay(3_600_000)])).run()
  const { id } = await client.enqueue('work', {}, { timeout: '1h' })
  await suspended(id)
  worker.stop()
  await running
  await client.cancel(id)
})

test('a step that loses a race finishes, and loses again in a replay', async (t) => {
  const slow = signal()
  /** @type {unknown[]} */
  const winners = []
  let runs = 0
  start(t, async (job) => {
    const step = job.step('slow', () => slow.promise.then(() => ++runs))
    winners.push(await Promise.race([step, job.sleep('deadline', '20ms').then(() => 'expired')]))
    slow.resolve()
    await job.waitForSignal('go')
  })
  const { id } = await client.enqueue('work')
  await suspended(id)
  await client.sendSignal(id, 'go')
  assert.deepEqual([(await ended(id)).status, winners, runs], ['completed', ['expired', 'expired'], 1])
})

test('a job is not suspended during a request outside steps', async (t) => {
  const server = createServer().listen(0, '127.0.0.1')
  t.after(() => server.close().closeAllConnections())
  await once(server, 'listening')
  const { port } = /** @type {import('node:net').AddressInfo} */ (server.address())
  start(t, async (job) => {
    if (job.payload === 'other') return job.sleep('nap', '500ms')
    const fetched = fetch(`http://127.0.0.1:${port}`).then(({ status }) => job.step('store', () => status))
    return Promise.all([job.waitForSignal('go'), fetched])
  })
  const request = once(server, 'request')
  const { id } = await client.enqueue('work')
  const [, response] = await request
  // This job takes longer than a suspension would.
  await ended((await client.enqueue('work', 'other')).id)
  assert.equal((await client.get(id)).status, 'running')
  server.on('request', (_, later) => later.writeHead(202).end())
  response.writeHead(201).end()
  await suspended(id)
  await client.sendSignal(id, 'go', 'go')
  assert.deepEqual((await ended(id)).result, ['go', 201])
})

test('a replayed error has its class, fields and cause', async (t) => {
  class Declined extends RangeError {
    code = 51
  }
  /** @type {any[]} */
  const errors = []
  start(t, async (job) => {
    const thrown = { card: new Declined('no funds', { cause: new TypeError('fetch failed') }), plain: { status: 402 } }
    for (const [name, error] of Object.entries(thrown)) {
      await job.step(name, () => Promise.reject(error)).catch((caught) => errors.push(caught))
    }
    await job.waitForSignal('go')
  })
  const { id } = await client.enqueue('work')
  await suspended(id)
  await client.sendSignal(id, 'go')
  await ended(id)
  const [original, , replayed, plain] = errors
  assert.ok(replayed instanceof RangeError && replayed instanceof Declined && replayed.cause instanceof TypeError)
  assert.deepEqual([replayed.message, replayed.code, plain], ['no funds', 51, { status: 402 }])
  assert.ok(original.stack.startsWith(replayed.stack))
})

test('a replayed `Fatal` or `Snooze` keeps its meaning when it is rethrown', async (t) => {
  const errors = new Map(Object.entries({ fatal: new Fatal('no such customer'), snooze: new Snooze(0) }))
  start(t, async (job) => {
    try {
      await job.step('call', () => {
        const error = errors.get(job.payload)
        if (errors.delete(job.payload)) throw error
      })
    } catch (error) {
      await job.sleep('pause', '300ms')
      throw error
    }
  })
  const fatal = await ended((await client.enqueue('work', 'fatal')).id)
  const snooze = await ended((await client.enqueue('work', 'snooze')).id)
  assert.deepEqual([fatal.error, fatal.attempts, snooze.status, snooze.attempts], ['no such customer', 1, 'completed', 1])
})

test('cancelling a job cancels its children only on request', async (t) => {
  start(t, async (job) => {
    await job.step('spawn', () => job.enqueue('other', {}, { tags: { parent: job.id } }))
    await job.sleep('nap', '1d')
  })
  for (const children of [false, true]) {
    const { id } = await client.enqueue('work')
    await suspended(id)
    await client.cancel(id, { children })
    const { jobs } = await client.request('GET', `/v1/jobs?tag=parent=${id}`)
    assert.equal(jobs[0].status, children ? 'cancelled' : 'pending')
  }
})

test('`AbortSignal.timeout` can end a wait, and a replay agrees', async (t) => {
  /** @type {Map<string, Set<unknown>>} */
  const decisions = new Map()
  start(t, async (job) => {
    const timeout = AbortSignal.timeout(job.payload.ms)
    const deadline = job.payload.isCombined ? AbortSignal.any([timeout, t.signal]) : timeout
    const expired = once(deadline, 'abort').then(() => deadline.reason.name)
    const decision = await Promise.race([job.waitForSignal('approve'), expired])
    decisions.set(job.id, (decisions.get(job.id) ?? new Set()).add(decision))
    await job.waitForSignal('go')
  })
  // The job is suspended for the longer timeouts only.
  for (const payload of [{ ms: 50 }, { ms: 1500 }, { ms: 1500, isCombined: true }]) {
    const { id } = await client.enqueue('work', payload)
    await waitUntil('the timeout has won', () => decisions.has(id))
    await client.sendSignal(id, 'approve', 'approved')
    await waitUntil('the job waits again', async () => (await client.get(id)).status === 'pending')
    await client.sendSignal(id, 'go')
    assert.deepEqual([(await ended(id)).status, decisions.get(id)], ['completed', new Set(['TimeoutError'])])
  }
})

test('the timeout of a request in a step is not stored', async (t) => {
  start(t, async (job) => {
    const signal = AbortSignal.any([AbortSignal.timeout(3_600_000), t.signal])
    await job.step('call', () => signal.addEventListener('abort', () => {}))
    await job.waitForSignal('go')
  })
  const { id } = await client.enqueue('work')
  await suspended(id)
  assert.deepEqual((await client.get(id)).raw.steps.map((/** @type {any} */ { name }) => name), ['call', 'go'])
  await client.cancel(id)
})

test('a stored timer does not abort a request that it did not abort the first time', async (t) => {
  const server = createServer((_, response) => delay(300).then(() => response.end())).listen(0, '127.0.0.1')
  t.after(() => server.close().closeAllConnections())
  await once(server, 'listening')
  const { port } = /** @type {import('node:net').AddressInfo} */ (server.address())
  start(t, async (job) => {
    await job.step('first', () => {})
    const controller = new AbortController()
    void delay(3_600_000, undefined, { signal: t.signal }).then(() => controller.abort(), () => {})
    const { status } = await fetch(`http://127.0.0.1:${port}`, { signal: controller.signal })
    await job.waitForSignal('go')
    return status
  })
  const { id } = await client.enqueue('work', {}, { maxAttempts: 1 })
  await suspended(id)
  await client.request('PATCH', `/v1/jobs/${id}`, { body: { in: '0s' } })
  await suspended(id, 2)
  await client.sendSignal(id, 'go')
  assert.equal((await ended(id)).result, 200)
})

test('a timer does not beat a stored winner while the replay is slow', async (t) => {
  /** @type {unknown[]} */
  const winners = []
  start(t, async (job) => {
    const isReplay = winners.length > 0
    const expired = delay(isReplay ? 1 : 3_600_000, 'expired', { signal: t.signal }).catch(() => {})
    // The scheduler doesn't take over an unreferenced timer, so this stands for any slow work outside steps.
    const prepared = isReplay ? delay(300, undefined, { ref: false }) : Promise.resolve()
    const shipped = prepared.then(() => job.step('ship', () => 'shipped'))
    winners.push(await Promise.race([job.waitForSignal('cancel'), shipped, expired]))
    await job.waitForSignal('go')
  })
  const { id } = await client.enqueue('work')
  await suspended(id)
  await client.sendSignal(id, 'go')
  assert.deepEqual([(await ended(id)).status, winners], ['completed', ['shipped', 'shipped']])
})

test('a timer that has beaten work outside steps also beats the step that this work leads to', async (t) => {
  const server = createServer().listen(0, '127.0.0.1')
  t.after(() => server.close().closeAllConnections())
  await once(server, 'listening')
  const { port } = /** @type {import('node:net').AddressInfo} */ (server.address())
  const expiry = signal()
  server.on('request', (_, response) => expiry.promise.then(() => response.end()))
  /** @type {unknown[]} */
  const winners = []
  start(t, async (job) => {
    const quote = fetch(`http://127.0.0.1:${port}`).then(() => job.step('quote', () => 'quote'))
    winners.push(await Promise.race([quote, delay(winners.length === 0 ? 20 : 2000, 'expired')]))
    await job.step('fall back', expiry.resolve)
    await quote
    await job.waitForSignal('go')
  })
  const { id } = await client.enqueue('work')
  await suspended(id)
  await client.sendSignal(id, 'go')
  assert.deepEqual([(await ended(id)).status, winners], ['completed', ['expired', 'expired']])
})

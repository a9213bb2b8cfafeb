// Steps and waits in the constructs that only JavaScript has. The scenarios cover what the clients share.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, request } from 'node:http'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'

import { Client, fatal, retryAfter, snooze, StepFailed, Worker } from '../src/index.js'

import { waitUntil } from './daemon.js'
import { client, daemon, ended, quiet, signal, start, suspended } from './workers.js'

test('a handler waits for an approval and for its children, with one slot', async (t) => {
  /** @type {unknown[]} */
  const unwound = []
  start(t, async (payload, ctx) => {
    if (typeof payload === 'number') return payload * 2
    /** @type {any} */
    const approval = await ctx.waitForSignal('approved', { timeout: '3d' }).finally(() => unwound.push(ctx.signal.reason?.reason))
    const ids = await ctx.step('resize', () => Promise.all([1, 2].map((image) => ctx.enqueue('work', image))))
    const jobs = await ctx.waitForJobs('resized', ids)
    return [approval.by, ...jobs.map(({ result }) => result)]
  }, { concurrency: 1 })
  const { id } = await client.enqueue('work')
  await waitUntil('the job waits', () => unwound.length > 0)
  await client.sendSignal(id, 'approved', { by: 'finance' })
  assert.deepEqual((await ended(id)).result, ['finance', 2, 4])
  assert.equal(unwound.at(-1), undefined)
})

test('a wait hides neither the failure of a concurrent step nor a missing await', async (t) => {
  start(t, (payload, ctx) => {
    const step = payload === 'step' && ctx.step('charge', () => Promise.reject(fatal('declined')))
    const sleep = ctx.sleep('nap', '1d')
    if (step) return Promise.all([step, sleep])
  })
  assert.equal((await ended((await client.enqueue('work', 'step')).id)).error, 'step `charge` failed: Fatal: declined')
  assert.match((await ended((await client.enqueue('work')).id)).error ?? '', /`nap` wasn't awaited before the handler returned/)
})

test('a suspension rejects no wait unhandled, even if the handler would have awaited it later', async (t) => {
  const unwound = signal()
  start(t, async (_, ctx) => {
    const waits = [ctx.waitForSignal('a'), ctx.waitForSignal('b')]
    await waits[0].finally(() => setImmediate().then(() => setImmediate()).then(unwound.resolve))
    return waits[1]
  })
  const { id } = await client.enqueue('work')
  await unwound.promise
  for (const name of ['b', 'a']) await client.sendSignal(id, name, name)
  assert.equal((await ended(id)).result, 'b')
})

test('a wait that is not awaited stops the job before its next step', async (t) => {
  let paid = 0
  start(t, async (_, ctx) => {
    ctx.waitForSignal('approve')
    await ctx.step('pay', () => paid++)
  })
  const job = await ended((await client.enqueue('work')).id)
  assert.match(job.error ?? '', /`approve` wasn't awaited before step `pay`/)
  assert.deepEqual([job.attempts, paid], [1, 0])
})

test('a race, a caught failure and a sleep take the same path after every resumption', async (t) => {
  /** @type {string[]} */
  const ran = []
  start(t, async (_, ctx) => {
    const decision = await Promise.race([
      ctx.waitForSignal('approve').then(() => 'approved'),
      ctx.waitForSignal('reject').then(() => 'rejected'),
      ctx.sleep('deadline', '3d').then(() => 'expired'),
    ])
    try {
      await ctx.step('card', () => Promise.reject(new Error(`declined ${ran.push('card')}`)), { tries: 2 })
    } catch {
      await ctx.step('invoice', () => ran.push('invoice'))
    }
    await ctx.sleep('cool-off', '300ms')
    return decision
  })
  const { id } = await client.enqueue('work')
  await suspended(id)
  await client.sendSignal(id, 'reject')
  assert.deepEqual([(await ended(id)).result, ran], ['rejected', ['card', 'card', 'invoice']])
})

test('a suspension does not end the process through a branch that nothing awaits yet', async (t) => {
  start(t, async (_, ctx) => {
    let isUrgent = false
    ctx.waitForSignal('hurry').then(() => (isUrgent = true))
    const review = (async () => ctx.waitForSignal('review'))()
    await ctx.waitForSignal('go')
    return [await review, isUrgent]
  })
  const { id } = await client.enqueue('work')
  for (const [index, name] of ['hurry', 'review', 'go'].entries()) {
    await suspended(id, index + 1)
    await client.sendSignal(id, name, name)
  }
  assert.deepEqual((await ended(id)).result, ['review', true])
})

test('a step that loses a race finishes, and loses again in a replay', async (t) => {
  const slow = signal()
  /** @type {unknown[]} */
  const winners = []
  let runs = 0
  start(t, async (_, ctx) => {
    const step = ctx.step('slow', () => slow.promise.then(() => ++runs))
    winners.push(await Promise.race([step, ctx.sleep('deadline', '20ms').then(() => 'expired')]))
    slow.resolve()
    await ctx.waitForSignal('go')
  })
  const { id } = await client.enqueue('work')
  await suspended(id)
  await client.sendSignal(id, 'go')
  assert.deepEqual([(await ended(id)).status, winners, runs], ['completed', ['expired', 'expired'], 1])
})

test('the first attempt and a replay get the same StepFailed', async (t) => {
  /** @type {unknown[][]} */
  const seen = []
  start(t, async (_, ctx) => {
    const declined = Object.assign(new RangeError('no funds'), { code: 51, response: { status: 402 } })
    const error = await ctx.step('card', () => Promise.reject(declined), { tries: 1 }).catch((caught) => caught)
    seen.push([error instanceof StepFailed, error.step, error.name, error.message, error.code, error.status])
    await ctx.waitForSignal('go')
  })
  const { id } = await client.enqueue('work')
  await suspended(id)
  await client.sendSignal(id, 'go')
  await ended(id)
  assert.deepEqual(seen, Array(2).fill([true, 'card', 'RangeError', 'no funds', 51, 402]))
})

test('`retryAfter` uses a try of its step and `snooze` does not, and neither uses an attempt', async (t) => {
  const errors = [snooze(0), retryAfter('busy', '20ms'), snooze(0)]
  start(t, (_, ctx) => ctx.step('call', () => (errors.length > 0 ? Promise.reject(errors.shift()) : 'done'), { tries: 2 }))
  const job = await ended((await client.enqueue('work', {}, { maxAttempts: 1 })).id)
  assert.equal(job.result, 'done')
})

test('a patch is false for a job that has gone past it', async (t) => {
  let isDeployed = false
  start(t, async (_, ctx) => {
    const before = isDeployed && (await ctx.patched('check'))
    await ctx.waitForSignal('go')
    return [before, await ctx.patched('check')]
  })
  const old = await client.enqueue('work')
  await suspended(old.id)
  isDeployed = true
  const fresh = await client.enqueue('work')
  await suspended(fresh.id)
  for (const { id } of [old, fresh]) await client.sendSignal(id, 'go')
  assert.deepEqual([(await ended(old.id)).result, (await ended(fresh.id)).result], [[false, false], [true, true]])
})

test('the losers of a race are unwound when the job completes', async (t) => {
  const released = signal()
  start(t, (_, ctx) => Promise.race([ctx.sleep('nap', '1d').finally(released.resolve), ctx.step('work', () => 'done')]))
  assert.equal((await ended((await client.enqueue('work')).id)).result, 'done')
  await released.promise
})

test("a step's value is sent even after the attempt has timed out during an outage", async (t) => {
  const [unwound, sentLate] = [signal(), signal()]
  let hasUnwound = false
  const proxy = createServer((incoming, outgoing) => {
    const { method, headers, url } = incoming
    if (url?.includes('step/finish')) {
      if (hasUnwound) sentLate.resolve()
      return outgoing.writeHead(hasUnwound ? 204 : 503).end()
    }
    const forwarded = request(daemon.url + url, { method, headers }, (response) => {
      response.pipe(outgoing.writeHead(response.statusCode ?? 500))
    })
    outgoing.on('close', () => forwarded.on('error', () => {}).destroy())
    incoming.pipe(forwarded)
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  const { port } = /** @type {import('node:net').AddressInfo} */ (proxy.address())
  const worker = new Worker(new Client(`http://127.0.0.1:${port}`), { grace: 0, logger: quiet })
  const running = worker.handle('work', (_, ctx) => ctx.step('charge', () => 1).finally(unwound.resolve)).run()
  t.after(async () => {
    worker.stop()
    await running
    proxy.close().closeAllConnections()
  })

  await client.enqueue('work', {}, { timeout: '2s', maxAttempts: 1 })
  await unwound.promise
  hasUnwound = true
  await sentLate.promise
})

test('cancelling a job cancels its children only on request', async (t) => {
  start(t, async (_, ctx) => {
    await ctx.step('spawn', () => ctx.enqueue('other', {}, { tags: { parent: ctx.jobId } }))
    await ctx.sleep('nap', '1d')
  })
  for (const children of [false, true]) {
    const { id } = await client.enqueue('work')
    await suspended(id)
    await client.cancel(id, { children })
    const { jobs } = await client.request('GET', `/v1/jobs?tag=parent=${id}`)
    assert.equal(jobs[0].status, children ? 'cancelled' : 'pending')
  }
})

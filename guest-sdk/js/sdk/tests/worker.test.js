import assert from 'node:assert/strict'
import { AsyncResource } from 'node:async_hooks'
import { EventEmitter, once } from 'node:events'
import { appendFile } from 'node:fs/promises'
import { test } from 'node:test'

import { BadRequest, fatal, retryAfter, snooze, Worker } from '../src/index.js'

import { Program, waitUntil } from './daemon.js'
import { client, daemon, ended, quiet, signal, start } from './workers.js'

/** @import { Context } from '../src/api.js' */

test('a handler gets its job and returns the result', async (t) => {
  /** @type {Context[]} */
  const seen = []
  start(t, (payload, ctx) => {
    seen.push(ctx)
    return { doubled: payload.n * 2 }
  })
  const traceparent = `00-${'1'.repeat(32)}-${'2'.repeat(16)}-01`
  const { id } = await client.enqueue('work', { n: 21 }, { maxAttempts: 4, timeout: '1h', traceparent })
  const job = await ended(id)
  assert.deepEqual(job.result, { doubled: 42 })
  const [ctx] = seen
  assert.deepEqual([ctx.jobId, ctx.jobType, ctx.attempt, ctx.maxAttempts], [id, 'work', 1, 4])
  assert.deepEqual([ctx.enqueuedAt, ctx.scheduledAt, ctx.timeoutMs], [job.createdAt, job.scheduledAt, 3_600_000])
  assert.equal(ctx.traceparent?.split('-')[1], '1'.repeat(32))
})

test('a handler decides how its attempt ends', async (t) => {
  const snoozed = new Set()
  start(t, async (payload, ctx) => {
    if (payload === 'fatal') throw fatal('no such customer')
    if (payload === 'not JSON') return new Map()
    if (payload === 'retry' && ctx.attempt === 1) throw retryAfter('busy', '20ms')
    if (payload === 'crash' && ctx.attempt === 1) throw new RangeError('a bug \ud800')
    if (payload === 'snooze' && !snoozed.has(ctx.jobId)) {
      snoozed.add(ctx.jobId)
      throw snooze('100ms')
    }
    return ctx.attempt
  })
  const names = ['fatal', 'not JSON', 'retry', 'crash', 'snooze']
  const added = await client.enqueueMany(names.map((name) => ({ type: 'work', payload: name })))
  const [dead, notJson, retried, crash, delayed] = await Promise.all(added.map(({ id }) => ended(id)))
  assert.deepEqual([dead.status, dead.error], ['dead', 'no such customer'])
  assert.deepEqual([notJson.status, notJson.attempts], ['completed', 1])
  assert.match(notJson.error ?? '', /the result is withheld/)
  assert.deepEqual([retried.result, crash.result, delayed.result], [2, 2, 1])
  const outcomes = delayed.raw.attempts_log.map((/** @type {{ outcome: string }} */ attempt) => attempt.outcome)
  assert.deepEqual(outcomes, ['snoozed', 'completed'])
  assert.equal(retried.raw.attempts_log[0].error, 'busy')
  assert.match(crash.raw.attempts_log[0].error, /^RangeError: a bug \ufffd\n    at .*worker\.test\.js/)
})

test('a step runs once and follow-ups are added at the end', async (t) => {
  /** @type {number[]} */
  const charged = []
  start(t, async (payload, ctx) => {
    if (!('order' in payload)) return 'sent'
    const paid = await ctx.step('charge', () => {
      charged.push(ctx.attempt)
      return { paid: payload.order }
    })
    ctx.enqueue('work', {}, { tags: { of: ctx.jobId } })
    if (ctx.attempt === 1) throw retryAfter('the mail server is busy', '20ms')
    return ctx.step('mail', (earlierTries) => [paid, earlierTries])
  })
  const { id } = await client.enqueue('work', { order: 7 })
  assert.deepEqual((await ended(id)).result, [{ paid: 7 }, 0])
  assert.deepEqual(charged, [1])
  const added = (await client.request('GET', `/v1/jobs?tag=of=${id}`)).jobs
  assert.equal(added.length, 1)
  assert.equal((await ended(added[0].id)).result, 'sent')
})

test('overlapping steps add only their own jobs, and a name cannot be used again', async (t) => {
  start(t, async (_, ctx) => {
    const add = (/** @type {string} */ name) => ctx.enqueue('work', {}, { in: '1h', tags: { of: ctx.jobId, name } })
    const [began, added] = [signal(), signal()]
    const done = ctx.step('done', async () => {
      await began.promise
      add('done')
      await added.promise
    })
    const failed = ctx.step('failed', () => {
      began.resolve()
      add('failed')
      added.resolve()
      throw fatal('no')
    })
    await Promise.allSettled([done, failed])
    add('outside')
    if (ctx.attempt === 1) throw retryAfter('', '20ms')
    await ctx.step('done', () => null)
  })
  const { id } = await client.enqueue('work')
  assert.match((await ended(id)).error ?? '', /duplicate step: `done`/)
  const { jobs } = await client.request('GET', `/v1/jobs?tag=of=${id}`)
  assert.deepEqual(jobs.map((/** @type {any} */ job) => job.tags.name), ['done'])
})

test('a follow-up has the payload that it was enqueued with', async (t) => {
  start(t, (_, ctx) => {
    const payload = { n: 0 }
    for (; payload.n < 2; payload.n++) ctx.enqueue('work', payload, { in: '1h', tags: { of: ctx.jobId } })
  })
  const { id } = await client.enqueue('work')
  await ended(id)
  const { jobs } = await client.request('GET', `/v1/jobs?tag=of=${id}`)
  const added = await Promise.all(jobs.map((/** @type {any} */ job) => client.request('GET', `/v1/jobs/${job.id}`)))
  assert.deepEqual(added.map((job) => JSON.parse(job.payload).n).sort(), [0, 1])
})

test('a listener that has lost the context of its step cannot enqueue', async (t) => {
  const [rows, listening] = [new EventEmitter(), signal()]
  start(t, (_, ctx) => {
    const add = (/** @type {string} */ name) => ctx.enqueue('work', {}, { in: '1h', tags: { of: ctx.jobId, name } })
    return ctx.step('read', () => {
      rows.on('bound', AsyncResource.bind(add)).on('unbound', add)
      listening.resolve()
      return once(rows, 'end')
    })
  })
  const { id } = await client.enqueue('work')
  await listening.promise
  rows.emit('bound', 'bound')
  assert.throws(() => rows.emit('unbound', 'unbound'), /outside step `read`/)
  rows.emit('end')
  assert.equal((await ended(id)).status, 'completed')
  const { jobs } = await client.request('GET', `/v1/jobs?tag=of=${id}`)
  assert.deepEqual(jobs.map((/** @type {any} */ job) => job.tags.name), ['bound'])
})

test('log and progress are recorded', async (t) => {
  const shown = signal()
  start(t, async (_, ctx) => {
    ctx.log.debug('the first line')
    ctx.progress(40, '4 of 10')
    await shown.promise
    for (let lines = 0; lines < 4; lines++) ctx.log.info('x'.repeat(50_000))
  })
  const { id } = await client.enqueue('work')
  await waitUntil('the progress is shown', async () => (await client.get(id)).progress)
  assert.deepEqual((await client.get(id)).progress, { percent: 40, message: '4 of 10' })
  shown.resolve()
  await ended(id)
  const { lines } = await client.request('GET', `/v1/jobs/${id}/logs`)
  const texts = lines.map((/** @type {any} */ line) => `${line.level} ${line.message}`)
  assert.deepEqual(texts, ['debug the first line', ...Array(4).fill(`info ${'x'.repeat(50_000)}`)])
})

test('a handler is told to stop', async (t) => {
  /** @type {Record<string, string>} */
  const reasons = {}
  let begun = 0
  const worker = start(t, async (_, ctx) => {
    begun += 1
    if (!ctx.signal.aborted) await once(ctx.signal, 'abort')
    reasons[ctx.jobId] = ctx.signal.reason.reason
  })
  const late = await client.enqueue('work', {}, { timeout: '100ms', maxAttempts: 1 })
  const cancelled = await client.enqueue('work')
  await waitUntil('both have begun', () => begun === 2)
  await client.cancel(cancelled.id)
  assert.deepEqual([(await ended(late.id)).status, (await ended(cancelled.id)).status], ['dead', 'cancelled'])
  await waitUntil('both were told', () => Object.keys(reasons).length === 2)
  const requeued = await client.enqueue('work')
  await waitUntil('the third has begun', () => begun === 3)
  worker.stop()
  await waitUntil('the third was told', () => Object.keys(reasons).length === 3)
  assert.deepEqual(reasons, { [late.id]: 'timed_out', [cancelled.id]: 'cancelled', [requeued.id]: 'stopping' })
  await client.cancel(requeued.id)
})

test('a long job keeps its lease', async (t) => {
  const finish = signal()
  /** @type {number[]} */
  const attempts = []
  start(t, async (_, ctx) => {
    attempts.push(ctx.attempt)
    await finish.promise
  })
  const { id } = await client.enqueue('work')
  await waitUntil('it has begun', () => attempts.length === 1)
  const leaseUntil = async () => (await client.get(id)).raw.lease_until
  // The last of these renewals is later than the end of the first lease.
  for (let renewals = 0, lease = await leaseUntil(); renewals < 4; renewals++) {
    await waitUntil('the lease is renewed', async () => (await leaseUntil()) > lease)
    lease = await leaseUntil()
  }
  finish.resolve()
  assert.equal((await ended(id)).status, 'completed')
  assert.deepEqual(attempts, [1])
})

test('a signal lets running jobs finish', async (t) => {
  const program = Program.start(daemon, { grace: '1d' })
  t.after(() => program.kill('SIGKILL'))
  const running = await client.enqueue('work')
  const waiting = await client.enqueue('work')
  await program.waitForLine(`begun ${running.id}`)
  program.kill('SIGTERM')
  await program.waitForLine('is stopping')
  program.goOn()
  assert.deepEqual(await program.exit, [0, null])
  assert.equal((await client.get(running.id)).result, 'finished')
  assert.equal((await client.get(waiting.id)).status, 'pending')
  await client.cancel(waiting.id)
})

test('jobs that outlast the grace are requeued', async (t) => {
  const program = Program.start(daemon, { grace: 0 })
  t.after(() => program.kill('SIGKILL'))
  const { id } = await client.enqueue('work')
  await program.waitForLine(`begun ${id}`)
  program.kill('SIGTERM')
  assert.deepEqual(await program.exit, [0, null])
  const job = await client.get(id)
  assert.deepEqual([job.status, job.attempts], ['pending', 0])
  start(t, (_, ctx) => ctx.attempt)
  assert.equal((await ended(id)).result, 1)
})

test('an idle worker stops at once and takes no job with it', async (t) => {
  const idle = new Worker(client, { logger: quiet, grace: '1d' }).handle('work', () => 'idle')
  const running = idle.run()
  assert.equal((await ended((await client.enqueue('work')).id)).result, 'idle')
  idle.stop()
  await running
  const { id } = await client.enqueue('work')
  start(t, (_, ctx) => ctx.attempt)
  assert.equal((await ended(id)).result, 1)
})

test('a worker that can serve none of its types fails', async () => {
  const worker = new Worker(client, { logger: quiet }).handle('no_such_type', () => {})
  await assert.rejects(worker.run(), (error) => error instanceof BadRequest && /no_such_type/.test(error.message))
  await assert.rejects(new Worker(client).run(), /no handlers/)
})

test('work that is unfinished or cannot be recorded makes the job dead at once', async (t) => {
  /** @type {[(ctx: Context) => unknown, RegExp][]} */
  const cases = [
    [(ctx) => ctx.step('a', () => new Set()).catch(() => 'ignored'), /step `a` has run.*value has the type Set/],
    [(ctx) => ctx.step('b', () => 'x'.repeat(600_000)), /step `b`/],
    [(ctx) => void ctx.step('c', () => 1), /`c` wasn't awaited/],
    // @ts-expect-error: it takes no options
    [(ctx) => ctx.waitForJobs('d', [], { timeout: '1s' }).catch(() => 'ignored'), /a wait for jobs has no timeout/],
    [function* () {}, /result cannot be written as JSON: it is a function or an iterator/],
    [() => () => {}, /result cannot be written as JSON: it is a function or an iterator/],
    [() => ({ sent: Promise.resolve() }), /result\.sent has the type Promise/],
    [() => fatal('returned instead of thrown'), /returned instead of thrown/],
    [(ctx) => ctx.enqueue('no_such_type'), /no_such_type/],
  ]
  start(t, (payload, ctx) => cases[payload][0](ctx), { concurrency: 1 })
  for (const [index, [, error]] of cases.entries()) {
    const job = await ended((await client.enqueue('work', index)).id)
    assert.deepEqual([job.status, job.attempts], ['dead', 1], String(error))
    assert.match(job.error ?? '', error)
  }
})

test('a refused type is logged once, and served as soon as it is declared', async (t) => {
  /** @type {string[]} */
  const errors = []
  const worker = new Worker(client, { logger: { ...quiet, error: (message) => errors.push(message) } })
  const running = worker.handle('work', () => 'served').handle('late', () => 'served').run()
  t.after(() => (worker.stop(), running))
  assert.equal((await ended((await client.enqueue('work')).id)).result, 'served')
  await appendFile(`${daemon.path}/jobq.toml`, '[jobs.late]\nhandler = "external"\n')
  await daemon.kill()
  await daemon.start()
  assert.equal((await ended((await client.enqueue('late')).id)).result, 'served')
  assert.equal(errors.length, 1)
  assert.match(errors[0], /can't claim late/)
})

test('a handler that hangs ends the process, after the other jobs have finished', async (t) => {
  const program = Program.start(daemon, { concurrency: 2, grace: '1d', cancelGrace: '100ms' })
  t.after(() => program.kill('SIGKILL'))
  const other = await client.enqueue('work')
  await program.waitForLine(`begun ${other.id}`)
  const hung = await client.enqueue('work', 'hang', { timeout: '100ms', maxAttempts: 1 })
  await program.waitForLine(`aborted ${hung.id}`)
  program.goOn()
  assert.deepEqual(await program.exit, [1, null])
  assert.match(await program.stderr, new RegExp(`job ${hung.id} of type work has hung`))
  assert.deepEqual([(await ended(other.id)).status, (await ended(hung.id)).status], ['completed', 'dead'])
})

test('the handler of a cancelled job has until its timeout', async (t) => {
  const program = Program.start(daemon, { concurrency: 2, grace: 0, cancelGrace: 0 })
  t.after(() => program.kill('SIGKILL'))
  // Each job is aborted by another renewal, so the worker has checked the first one in between.
  for (let jobs = 0; jobs < 2; jobs++) {
    const { id } = await client.enqueue('work', 'hang', { timeout: '1h' })
    await program.waitForLine(`begun ${id}`)
    await client.cancel(id)
    await program.waitForLine(`aborted ${id}`)
  }
  program.kill('SIGTERM')
  assert.deepEqual(await program.exit, [0, null])
})

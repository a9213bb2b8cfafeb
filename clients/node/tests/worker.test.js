import assert from 'node:assert/strict'
import { AsyncResource } from 'node:async_hooks'
import { EventEmitter, once } from 'node:events'
import { appendFile } from 'node:fs/promises'
import { test } from 'node:test'

import { BadRequest, Fatal, Retry, Snooze, Worker } from '../src/index.js'

import { Program, waitUntil } from './daemon.js'
import { client, daemon, ended, quiet, signal, start } from './workers.js'

/** @import { RunningJob } from '../src/index.js' */

test('a handler gets its job and returns the result', async (t) => {
  /** @type {RunningJob[]} */
  const seen = []
  start(t, (job) => {
    seen.push(job)
    return { doubled: job.payload.n * 2 }
  })
  const { id } = await client.enqueue('work', { n: 21 }, { group: 'g', tags: { customer: '42' }, maxAttempts: 4 })
  assert.deepEqual((await ended(id)).result, { doubled: 42 })
  const [job] = seen
  assert.deepEqual([job.id, job.type, job.attempt, job.maxAttempts], [id, 'work', 1, 4])
  assert.deepEqual([job.group, job.tags], ['g', { customer: '42' }])
})

test('a handler decides how its attempt ends', async (t) => {
  const snoozed = new Set()
  start(t, async (job) => {
    if (job.payload === 'fatal') throw new Fatal('no such customer')
    if (job.payload === 'not JSON') return new Map()
    if (job.payload === 'retry' && job.attempt === 1) throw new Retry('busy', { after: '20ms' })
    if (job.payload === 'crash' && job.attempt === 1) throw new RangeError('a bug \ud800')
    if (job.payload === 'snooze' && !snoozed.has(job.id)) {
      snoozed.add(job.id)
      throw new Snooze('100ms')
    }
    return job.attempt
  })
  const names = ['fatal', 'not JSON', 'retry', 'crash', 'snooze']
  const added = await client.enqueueMany(names.map((name) => ({ type: 'work', payload: name })))
  const [fatal, notJson, retry, crash, snooze] = await Promise.all(added.map(({ id }) => ended(id)))
  assert.deepEqual([fatal.status, fatal.error], ['dead', 'no such customer'])
  assert.deepEqual([notJson.status, notJson.attempts], ['dead', 1])
  assert.deepEqual([retry.result, crash.result, snooze.result], [2, 2, 1])
  const outcomes = snooze.raw.attempts_log.map((/** @type {{ outcome: string }} */ attempt) => attempt.outcome)
  assert.deepEqual(outcomes, ['snoozed', 'completed'])
  assert.equal(retry.raw.attempts_log[0].error, 'busy')
  assert.match(crash.raw.attempts_log[0].error, /^RangeError: a bug \ufffd\n    at .*worker\.test\.js/)
})

test('a step runs once and follow-ups are added at the end', async (t) => {
  /** @type {number[]} */
  const charged = []
  start(t, async (job) => {
    if (!('order' in job.payload)) return 'sent'
    const paid = await job.step('charge', () => {
      charged.push(job.attempt)
      return { paid: job.payload.order }
    })
    job.enqueue('work', {}, { tags: { of: job.id } })
    if (job.attempt === 1) throw new Retry('the mail server is busy', { after: '20ms' })
    return job.step('mail', (earlierTries) => [paid, earlierTries])
  })
  const { id } = await client.enqueue('work', { order: 7 })
  assert.deepEqual((await ended(id)).result, [{ paid: 7 }, 0])
  assert.deepEqual(charged, [1])
  const added = (await client.request('GET', `/v1/jobs?tag=of=${id}`)).jobs
  assert.equal(added.length, 1)
  assert.equal((await ended(added[0].id)).result, 'sent')
})

test('overlapping steps add only their own jobs, and a name cannot be used again', async (t) => {
  start(t, async (job) => {
    const add = (/** @type {string} */ name) => job.enqueue('work', {}, { in: '1h', tags: { of: job.id, name } })
    const [began, added] = [signal(), signal()]
    const done = job.step('done', async () => {
      await began.promise
      add('done')
      await added.promise
    })
    const failed = job.step('failed', () => {
      began.resolve()
      add('failed')
      added.resolve()
      throw new Fatal('no')
    })
    await Promise.allSettled([done, failed])
    add('outside')
    if (job.attempt === 1) throw new Retry('', { after: '20ms' })
    await job.step('done', () => null)
  })
  const { id } = await client.enqueue('work')
  assert.match((await ended(id)).error ?? '', /duplicate step: `done`/)
  const { jobs } = await client.request('GET', `/v1/jobs?tag=of=${id}`)
  assert.deepEqual(jobs.map((/** @type {any} */ job) => job.tags.name), ['done'])
})

test('a follow-up has the payload that it was enqueued with', async (t) => {
  start(t, (job) => {
    const payload = { n: 0 }
    for (; payload.n < 2; payload.n++) job.enqueue('work', payload, { in: '1h', tags: { of: job.id } })
  })
  const { id } = await client.enqueue('work')
  await ended(id)
  const { jobs } = await client.request('GET', `/v1/jobs?tag=of=${id}`)
  const added = await Promise.all(jobs.map((/** @type {any} */ job) => client.request('GET', `/v1/jobs/${job.id}`)))
  assert.deepEqual(added.map((job) => JSON.parse(job.payload).n).sort(), [0, 1])
})

test('a listener that has lost the context of its step cannot enqueue', async (t) => {
  const [rows, listening] = [new EventEmitter(), signal()]
  start(t, (job) => {
    const add = (/** @type {string} */ name) => job.enqueue('work', {}, { in: '1h', tags: { of: job.id, name } })
    return job.step('read', () => {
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
  /** @param {RunningJob} job */
  const handler = async (job) => {
    job.log('the first line', 'debug')
    job.progress(40, '4 of 10')
    await shown.promise
    for (let lines = 0; lines < 4; lines++) job.log('x'.repeat(50_000))
  }
  start(t, handler)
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
  const worker = start(t, async (job) => {
    begun += 1
    if (!job.signal.aborted) await once(job.signal, 'abort')
    reasons[job.id] = job.signal.reason.reason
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
  start(t, async (job) => {
    attempts.push(job.attempt)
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
  const program = new Program(daemon, { grace: '1d' })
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
  const program = new Program(daemon, { grace: 0 })
  t.after(() => program.kill('SIGKILL'))
  const { id } = await client.enqueue('work')
  await program.waitForLine(`begun ${id}`)
  program.kill('SIGTERM')
  assert.deepEqual(await program.exit, [0, null])
  const job = await client.get(id)
  assert.deepEqual([job.status, job.attempts], ['pending', 0])
  start(t, (job) => job.attempt)
  assert.equal((await ended(id)).result, 1)
})

test('an idle worker stops at once and takes no job with it', async (t) => {
  const idle = new Worker(client, { logger: quiet, grace: '1d' }).handle('work', () => 'idle')
  const running = idle.run()
  assert.equal((await ended((await client.enqueue('work')).id)).result, 'idle')
  idle.stop()
  await running
  const { id } = await client.enqueue('work')
  start(t, (job) => job.attempt)
  assert.equal((await ended(id)).result, 1)
})

test('a worker that can serve none of its types fails', async () => {
  const worker = new Worker(client, { logger: quiet }).handle('no_such_type', () => {})
  await assert.rejects(worker.run(), (error) => error instanceof BadRequest && /no_such_type/.test(error.message))
  await assert.rejects(new Worker(client).run(), /no handlers/)
})

test('work that is unfinished or cannot be recorded makes the job dead at once', async (t) => {
  /** @type {[(job: RunningJob) => unknown, RegExp][]} */
  const cases = [
    [(job) => job.step('a', () => new Set()).catch(() => 'ignored'), /step `a` has run.*value has the type Set/],
    [(job) => job.step('b', () => 'x'.repeat(600_000)), /step `b`/],
    [(job) => void job.step('c', () => 1), /`c` wasn't awaited/],
    // @ts-expect-error: it takes no options
    [(job) => job.waitForJobs('d', [], { timeout: '1s' }).catch(() => 'ignored'), /a wait for jobs has no timeout/],
    [function* () {}, /result has the type Generator/],
    [() => () => {}, /result is a function/],
    [() => ({ sent: Promise.resolve() }), /result\.sent has the type Promise/],
    [() => new Fatal('returned instead of thrown'), /returned instead of thrown/],
    [() => 'x'.repeat(2 << 20), /max_result/],
    [(job) => job.enqueue('no_such_type'), /no_such_type/],
  ]
  start(t, (job) => cases[job.payload][0](job), { concurrency: 1 })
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
  const program = new Program(daemon, { concurrency: 2, grace: '1d', cancelGrace: '100ms' })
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
  const program = new Program(daemon, { concurrency: 2, grace: 0, cancelGrace: 0 })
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

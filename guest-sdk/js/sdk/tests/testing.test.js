import assert from 'node:assert/strict'
import { test } from 'node:test'

import Database from 'better-sqlite3'
import { BadRequest, KeyConflict } from '../src/index.js'
import { RecordingClient } from '../src/testing.js'

test('jobs are recorded as their handler would receive them', async () => {
  const client = new RecordingClient()
  const { id } = await client.enqueue('mail', { at: new Date(0) }, { in: '5m' })
  await client.enqueueMany([{ type: 'report' }])
  assert.equal(client.enqueue('report', 1, { connection: new Database(':memory:') }).added, true)
  assert.deepEqual(client.jobs[0], { id, type: 'mail', payload: { at: '1970-01-01T00:00:00.000Z' }, options: { in: '5m' } })
  assert.deepEqual(client.jobsOf('report').map((job) => job.payload), [{}, 1])
  await assert.rejects(client.get(id), /only records jobs/)
  client.clear()
  assert.deepEqual(client.jobs, [])
})

test('keys and invalid jobs behave as with a daemon', async () => {
  const client = new RecordingClient()
  const { id } = await client.enqueue('mail', 1, { key: 'k', idempotencyKey: 'i' })
  assert.deepEqual(await client.enqueue('mail', 2, { key: 'k' }), { id, added: false, replaced: false })
  assert.deepEqual(await client.enqueue('mail', 3, { key: 'k', replace: true }), { id, added: false, replaced: true })
  assert.equal((await client.enqueue('mail', 1, { key: 'k', idempotencyKey: 'i' })).added, true)
  await assert.rejects(client.enqueue('mail', 4, { idempotencyKey: 'i' }), KeyConflict)
  await assert.rejects(client.enqueue('mail', new Set()), TypeError)
  await assert.rejects(client.enqueueMany([{ type: 'mail' }, { type: 'mail', priority: 0.5 }]), BadRequest)
  assert.deepEqual(client.jobs.map((job) => job.payload), [3])
})

test('signals are recorded once per job and name', async () => {
  const client = new RecordingClient()
  const { id } = await client.enqueue('mail', 1, { key: 'k' })
  const job = { type: 'mail', key: 'k' }
  assert.deepEqual(await client.sendSignal(job, 'paid', new Date(0)), { id, name: 'paid', duplicate: false })
  assert.equal(client.sendSignal(id, 'paid', new Date(0), { connection: new Database(':memory:') }).duplicate, true)
  await assert.rejects(client.sendSignal(id, 'paid', 2), { code: 'conflicting_signal' })
  await assert.rejects(client.sendSignal(id, ''), BadRequest)
  assert.deepEqual(client.signals, [{ job, name: 'paid', value: '1970-01-01T00:00:00.000Z' }])
  client.clear()
  assert.deepEqual(await client.sendSignal(job, 'paid'), { id: 'mail:k', name: 'paid', duplicate: false })
})

// What TypeScript knows about the published package. It is only checked, never run.

import Database from 'better-sqlite3'
import { Client, type Enqueued, type FinishedJob, type Job, Retry, type SentSignal, Worker } from 'jobq-client'
import { RecordingClient } from 'jobq-client/testing'
import pg from 'pg'

interface Invoice {
  order: number
}

const client = new Client({ timeout: '5s' })
const { id } = await client.enqueue('invoice', { order: 1 } satisfies Invoice, { in: '5m', tags: { customer: '42' } })
const job: Job = await client.wait(id)
const ended: Date | null = job.completedAt
await client.cancel(id, { children: true })
// @ts-expect-error There is no such option.
await client.enqueue('invoice', {}, { prio: 1 })

new Worker(client, { concurrency: 2 }).handle<Invoice>('invoice', async (job) => {
  const order: number = job.payload.order
  // @ts-expect-error An invoice has no total.
  job.log(job.payload.total, 'warn')
  if (job.signal.aborted) throw new Retry('busy', { after: '1m' })
  return { order, ended }
})

interface Jobs {
  invoice: { order: number; due: Date; note?: string }
  cleanup: { days?: number }
}

const typed = new Client<Jobs>('http://127.0.0.1:7440')
const invoice = { order: 1, due: new Date() }
await typed.enqueue('invoice', invoice)
await typed.enqueue('cleanup')
await typed.enqueueMany([{ type: 'cleanup' }, { type: 'invoice', payload: invoice, in: '1h' }])
// @ts-expect-error There is no such type.
await typed.enqueue('invoce', invoice)
// @ts-expect-error The payload is required.
await typed.enqueue('invoice')
// @ts-expect-error The payload is that of another type.
await typed.enqueueMany([{ type: 'invoice', payload: { days: 1 } }])

const now: Enqueued = typed.enqueue('invoice', invoice, { connection: new Database() })
const later: Promise<Enqueued[]> = typed.enqueueMany([], { connection: new pg.Client() })

const sent: SentSignal = typed.sendSignal({ type: 'invoice', key: '1' }, 'paid', null, { connection: new Database() })
const sending: Promise<SentSignal> = typed.sendSignal(id, 'paid')
// @ts-expect-error There is no such type.
await typed.sendSignal({ type: 'invoce', key: '1' }, 'paid')

const { digest } = await typed.deploy('acme.a', Buffer.alloc(0), { language: 'wasm', secrets: { KEY: true } })
const deployedAt: Date = (await typed.restoreDeployment('acme.a', 1, { ifMatch: digest })).deployedAt
// @ts-expect-error The language is required.
await typed.deploy('acme.a', '', {})
// @ts-expect-error The variable may be unset.
await typed.deploy('acme.a', '', { language: 'js', secrets: { KEY: process.env.KEY } })
const upcoming: Date[] = (await typed.setSchedule('nightly', 'cleanup', { days: 1 }, { every: '1d' })).upcoming
// @ts-expect-error The payload is that of another type.
await typed.setSchedule('nightly', 'invoice', { days: 1 }, { every: '1d' })

new Worker<Jobs>(new Client()).handle('cleanup', (job) => job.payload.days?.toFixed())
new Worker<Jobs>(client).handle('cleanup', () => {})
new Worker(typed)
  .handle('invoice', async (job) => {
    const due: string = job.payload.due
    const note: string | undefined = job.payload.note
    const step: { at: string[]; id: number | bigint } = await job.step('a', async () => ({ at: [new Date()], id: 1n }))
    const ids: string[] = await job.step('b', () => [job.enqueue('cleanup')])
    const isPatched: boolean = await job.patched('tries')
    const nothing: null = await job.step('tried', () => {}, { tries: 2 })
    const jobs: FinishedJob<number>[] = await job.waitForJobs<number>('c', ids)
    const { by } = await job.waitForSignal<{ by: string }>('approved', { timeout: '3d' })
    // @ts-expect-error `days` is a number.
    job.enqueue('cleanup', { days: '1' })
  })
  // @ts-expect-error There is no such type.
  .handle('invoce', () => {})

const recording = new RecordingClient<Jobs>()
const dropIn: Client<Jobs> = recording
const order: number = recording.jobsOf('invoice')[0].payload.order

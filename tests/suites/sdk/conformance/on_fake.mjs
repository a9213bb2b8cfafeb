// Reads jobs as a JSON array from stdin, runs each to its end on the fake, and prints how they have ended.

import { text } from 'node:stream/consumers'

import { register } from './node_modules/jobq-sdk/node_modules/tsx/dist/esm/api/index.mjs'
import { attempt, fake } from './node_modules/jobq-sdk/src/testing.js'
import { decode, encode } from './node_modules/jobq-sdk/src/values/json.js'

const HOUR = 3_600_000

const realFetch = fetch

async function forward({ url }) {
  const response = await realFetch(url)
  return { status: response.status, headers: Object.fromEntries(response.headers), body: await response.text() }
}

async function run({ type, payload, signals }) {
  const { handle } = await import(`./jobs/${type}.ts`)
  const jobs = {}
  let attempts = 0
  let ctx
  for (let now = Date.now(); ; now += 1000) {
    const times = { enqueuedAt: new Date(now), scheduledAt: new Date(now), startedAt: new Date(now) }
    const settings = { maxAttempts: 2, timeoutMs: 600_000, env: { GREETING: 'hello' }, http: forward }
    ctx = fake({ ...times, ...settings, jobType: type, attempt: attempts + 1, after: ctx, signals, jobs })
    const { tag, val } = await attempt(handle, payload, ctx)
    if (tag !== 'snooze') attempts++
    if (tag === 'completed') return { status: 'completed', attempts, result: val }
    if (tag === 'retry-after') return { status: 'waiting', attempts, error: val.message }
    if (tag === 'fatal' || attempts === 2) return { status: 'dead', attempts, error: val }

    for (const [index, id] of ctx.followUpIds.entries()) jobs[id] = await run(ctx.followUps[index])
    if (tag === 'snooze' && val > HOUR && ctx.followUps.length === 0) return { status: 'waiting', attempts }
  }
}

register()
const endings = []
for (const job of decode(await text(process.stdin))) endings.push(await run(job))
console.log(encode(endings, 'endings'))

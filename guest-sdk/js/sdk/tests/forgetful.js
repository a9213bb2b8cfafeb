// A worker whose handler forgets a promise that rejects. The test runner would take that for its own failure.

import { setImmediate as nextTurn } from 'node:timers/promises'

import { Client, Worker } from '../src/index.js'

/** @import { Context } from '../src/api.js' */

const { hasListener } = JSON.parse(process.argv[2])
if (hasListener) process.on('unhandledRejection', () => {})

/** @param {unknown} [moment] */
async function failAfter(moment) {
  await moment
  throw new Error('mail is down')
}

const nextLine = () => new Promise((resolve) => process.stdin.once('data', resolve))

/** @type {Record<string, (ctx: Context) => unknown>} */
const handlers = {
  atOnce() {
    failAfter()
  },
  async inStep(ctx) {
    return ctx.step('notify', (earlierTries) => {
      if (earlierTries === 0) failAfter()
      return earlierTries
    })
  },
  async afterStep(ctx) {
    const stored = new AbortController()
    const isStored = new Promise((resolve) => (stored.signal.onabort = resolve))
    await ctx.step('outer', () => ctx.step('notify', () => void failAfter(isStored)))
    stored.abort()
    await ctx.sleep('nap', '1s')
  },
  async afterJob(ctx) {
    await ctx.step('notify', () => void failAfter(nextLine()))
  },
  async duringRequest() {
    failAfter(fetch(`${process.env.JOBQ_URL}/health`))
  },
  async caught() {
    await new Promise((resolve) => void failAfter(nextTurn()).catch(resolve))
  },
}

const worker = new Worker(new Client(), { logger: { info: console.log, warn: console.log, error: console.log } })
await worker.handle('work', (payload, ctx) => handlers[payload](ctx)).run()

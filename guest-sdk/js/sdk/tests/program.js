// A worker whose handler does what the payload says, or else finishes when it can read a line. The argument has its
// options.

import { once } from 'node:events'
import { writeSync } from 'node:fs'

import { Client, Worker } from '../src/index.js'

const worker = new Worker(new Client(), { concurrency: 1, ...JSON.parse(process.argv[2]) })
worker.handle('work', async (payload, ctx) => {
  writeSync(1, `begun ${ctx.jobId}\n`)
  ctx.signal.onabort = () => console.log(`aborted ${ctx.jobId}`)
  if (payload === 'hang') await new Promise(() => setInterval(() => {}, 1000))
  await once(process.stdin, 'data')
  return 'finished'
})
// Even an application that swallows the error must not outlive a hung handler.
await worker.run().then(() => process.exit(), console.error)

// The Node process of the application. `application.py` describes what it writes.

import { randomUUID } from 'node:crypto'
import { appendFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

import { Client, Worker } from '../../../../guest-sdk/js/sdk/src/index.js'

const client = new Client()

/** Enqueues jobs for ever. Those for the script wait for a signal. */
async function produce(type) {
  while (true) {
    const name = `${type}-node-${randomUUID()}`
    const hasSignal = type === 'script'
    try {
      const { id } = await client.enqueue(type, { name, seconds: 0.5, hasSignal })
      if (hasSignal) await client.sendSignal(id, 'go')
      appendFileSync('acknowledged', `${name}\n`)
    } catch (error) {
      appendFileSync('failed', `node: ${error}\n`)
    }
    await sleep(300)
  }
}

for (const type of ['script', 'python', 'node']) produce(type)

const worker = new Worker(client)
worker.handle('node', async (payload) => {
  await sleep(payload.seconds * 1000)
  appendFileSync('done', `${payload.name}\n`)
})
await worker.run()

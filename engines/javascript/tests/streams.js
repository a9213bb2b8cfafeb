import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { PassThrough, Readable, Writable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { setImmediate } from 'node:timers/promises'

async function failures() {
  const broken = new ReadableStream({ pull: (controller) => controller.error(new Error('source')) })
  await assert.rejects(pipeline(broken, new PassThrough()), /source/)

  let isCanceled = false
  const pull = (controller) => controller.enqueue('a')
  const endless = new ReadableStream({ pull, cancel: () => (isCanceled = true) })
  await assert.rejects(pipeline(endless, new Writable({ write: (_, __, done) => done(new Error('sink')) })), /sink/)
  assert.ok(isCanceled)
}

async function backpressure() {
  let reads = 0
  const source = new Readable({ read: () => source.push(++reads < 100 ? Buffer.alloc(65536) : null) })
  const stream = Readable.toWeb(source)
  await setImmediate()
  if (process.title === 'jobq') assert.ok(reads < 10)
  for await (const chunk of stream) assert.equal(chunk.length, 65536)
}

export async function handle() {
  await failures()
  await backpressure()

  const hash = createHash('md5')
  await pipeline(Readable.from(['a']), hash)
  assert.equal(hash.digest('hex'), '0cc175b9c0f1b6a831c399e269772661')
}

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

/** Returns a stream that has `chunks`, and never ends. */
function unfinished(...chunks) {
  const stream = new PassThrough({ objectMode: true })
  for (const chunk of chunks) stream.write(chunk)
  return stream
}

async function operatorsDestroyTheirSource() {
  const fail = () => Promise.reject(new Error('callback'))
  const uses = [
    ...['map', 'filter', 'flatMap'].map((name) => (source) => assert.rejects(source[name](fail).toArray(), /callback/)),
    ...['forEach', 'some', 'every', 'find'].map((name) => (source) => assert.rejects(source[name](fail), /callback/)),
    (source) => source.find((n) => n === 1),
    (source) => source.map(String).take(1).toArray(),
  ]
  for (const use of uses) {
    const source = unfinished(1, 2, 3, 4, 5, 6, 7, 8)
    await use(source)
    await setImmediate()
    assert.ok(source.destroyed, String(use))
  }
}

async function operatorResults() {
  assert.deepEqual(await unfinished(1, 2).take(2).toArray(), [1, 2])
  assert.deepEqual(await Readable.from([1, 2]).reduce((all, n) => [n, ...all], []), [2, 1])
  await assert.rejects(Readable.from([1]).forEach(() => Promise.reject()))
  await assert.rejects(Readable.from([1]).flatMap(Number).toArray(), TypeError)

  // An error doesn't overtake the results of earlier chunks.
  const slowOrFailing = (n) => (n === 1 ? setImmediate(true) : Promise.reject(new Error('callback')))
  assert.equal(await Readable.from([1, 2]).find(slowOrFailing, { concurrency: 2 }), 1)
}

export async function handle() {
  await failures()
  await backpressure()
  await operatorsDestroyTheirSource()
  await operatorResults()

  const hash = createHash('md5')
  await pipeline(Readable.from(['a']), hash)
  assert.equal(hash.digest('hex'), '0cc175b9c0f1b6a831c399e269772661')
}

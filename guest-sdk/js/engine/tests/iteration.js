import assert from 'node:assert/strict'
import { Readable } from 'node:stream'

export async function handle() {
  await cleanupFinishesBeforeTheExceptionIsCaught()
  await aFailingCleanupDoesNotHideTheException()
  await aFailingIteratorIsNotClosed()
  await aStreamIsDestroyedWhenItsLoopEnds()
}

async function cleanupFinishesBeforeTheExceptionIsCaught() {
  const events = []
  async function* transaction(name) {
    try {
      yield name
    } finally {
      await new Promise(setImmediate)
      events.push(`${name} closed`)
    }
  }
  try {
    for await (const outer of transaction('outer')) {
      for await (const inner of transaction('inner')) throw new Error(`${outer} ${inner}`)
    }
  } catch (error) {
    events.push(error.message)
  }
  assert.deepEqual(events, ['inner closed', 'outer closed', 'outer inner'])
}

async function aFailingCleanupDoesNotHideTheException() {
  for (const close of [undefined, () => 1, () => assert.fail(), async () => assert.fail()]) {
    const iterable = { [Symbol.asyncIterator]: () => ({ next: () => ({ done: false }), return: close }) }
    await assert.rejects(async () => {
      for await (const _ of iterable) throw new RangeError()
    }, RangeError)
  }
}

async function aFailingIteratorIsNotClosed() {
  for (const next of [() => assert.fail(), async () => assert.fail(), () => 1]) {
    let wasClosed = false
    const iterable = { [Symbol.asyncIterator]: () => ({ next, return: () => (wasClosed = true) }) }
    await assert.rejects(async () => {
      for await (const _ of iterable);
    })
    assert.ok(!wasClosed)
  }
}

async function aStreamIsDestroyedWhenItsLoopEnds() {
  for (const throws of [false, true]) {
    let wasClosed = false
    const stream = new Readable({
      read: () => setImmediate(() => stream.push('chunk')),
      destroy(error, callback) {
        wasClosed = true
        callback(error)
      },
    })
    try {
      for await (const _ of stream) {
        if (throws) throw new RangeError('enough')
        break
      }
    } catch (error) {
      assert.equal(error.message, 'enough')
    }
    assert.ok(wasClosed)
  }
}

import assert from 'node:assert/strict'
import { Readable } from 'node:stream'

export async function handle() {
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
    await new Promise(setImmediate)
    assert.ok(wasClosed)
  }
}

import assert from 'node:assert/strict'
import { setImmediate } from 'node:timers/promises'

function clones() {
  const { buffer } = Uint8Array.of(1, 2, 3, 4)
  const value = {
    zeros: [0, -0, , 0],
    error: new TypeError('outer', { cause: new RangeError('inner') }),
    views: [new Uint8Array(buffer, 1, 2), new DataView(buffer)],
    others: [new Map([[1n, new Set([/a/g])]]), new Date(0), JSON.parse('{"__proto__": 1}')],
  }
  value.self = value
  const copy = structuredClone(value)
  assert.deepEqual(copy, value)
  assert.equal(copy.self, copy)
  assert.equal(copy.error.stack, value.error.stack)
  assert.equal(copy.views[0].buffer, copy.views[1].buffer)
  assert.notEqual(copy.views[0].buffer, buffer)
  for (const member of [() => {}, Promise.resolve(), new WeakMap()]) {
    assert.throws(() => structuredClone({ member }), { name: 'DataCloneError' })
  }
}

export async function handle() {
  clones()

  const { port1, port2 } = new MessageChannel()
  port1.postMessage(1)
  await setImmediate()
  port1.postMessage(2)
  const received = []
  await new Promise((resolve) => port2.on('message', (message) => received.push(message) && message === 2 && resolve()))
  assert.deepEqual(received, [1, 2])
  port1.close()
}

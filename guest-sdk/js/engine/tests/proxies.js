import assert from 'node:assert/strict'

export function handle() {
  const target = Object.defineProperty({}, 'a', { get: () => 1, enumerable: true, configurable: true })
  const proxy = new Proxy(target, { getOwnPropertyDescriptor: Reflect.getOwnPropertyDescriptor })
  assert.equal(Object.getOwnPropertyDescriptor(proxy, 'a').get(), 1)
  assert.deepEqual({ ...Object.freeze(proxy) }, { a: 1 })
}

import assert from 'node:assert/strict'
import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks'
import { setTimeout as sleep } from 'node:timers/promises'

const storage = new AsyncLocalStorage()

export async function handle() {
  const shared = sleep(1)
  await Promise.all(['a', 'b', 'c'].map((name) => storage.run(name, follow, name, shared)))
  assert.equal(storage.getStore(), undefined)

  // A reaction has the context of the code that added it, not of the code that resolved the promise.
  let resolve
  const promise = new Promise((settle) => (resolve = settle))
  const seen = storage.run('waiter', () => promise.then(() => storage.getStore()))
  storage.run('resolver', resolve)
  assert.equal(await seen, 'waiter')

  const bound = storage.run('bound', () => AsyncResource.bind(() => storage.getStore()))
  assert.equal(storage.run('caller', bound), 'bound')
}

async function follow(name, shared) {
  const check = () => assert.equal(storage.getStore(), name)
  const after = (schedule) => new Promise((resolve) => schedule(() => resolve(storage.getStore())))
  await null
  check()
  await shared
  check()
  await Promise.reject(new Error('caught')).catch(check)
  await { then: (resolve) => resolve(check()) }
  for await (const value of generate()) assert.equal(value, name)
  for (const schedule of [queueMicrotask, process.nextTick, setImmediate, setTimeout]) {
    assert.equal(await after(schedule), name)
  }
}

async function* generate() {
  await sleep(1)
  yield storage.getStore()
}

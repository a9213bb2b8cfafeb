import assert from 'node:assert/strict'
import { EventEmitter, on, once } from 'node:events'

export async function handle() {
  const controller = new AbortController()
  const { signal } = controller
  const calls = []
  signal.addEventListener('abort', { handleEvent: () => calls.push('object') })
  signal.onabort = () => calls.push('property')
  const waiting = once(new EventEmitter(), 'never', { signal })
  const events = on(new EventEmitter(), 'never', { signal })
  controller.abort()

  assert.deepEqual(calls, ['object', 'property'])
  assert.ok(signal instanceof EventTarget)
  assert.ok(signal.reason instanceof DOMException)
  await assert.rejects(waiting, { code: 'ABORT_ERR' })
  await assert.rejects(events.next(), { code: 'ABORT_ERR' })

  const emitter = new EventEmitter()
  const next = on(emitter, 'data', { close: ['end'] }).next()
  emitter.emit('end')
  assert.equal((await next).done, true)

  // This must not delay the end of the attempt.
  AbortSignal.timeout(3_600_000)
}

// The listeners for `beforeExit` and `exit`, with which libraries flush their buffers.

import { reuse } from '#native'
import { hasListeners, process } from '../node/process.js'

export const hasExitHooks = () =>
  hasListeners && process.listenerCount('beforeExit') + process.listenerCount('exit') > 0

/** A hook may also close a pool, so no job can follow it. */
export function emitBeforeExit() {
  reuse.retireForExitHook()
  process.emit('beforeExit', 0)
}

export const emitExit = () => process.emit('exit', 0)

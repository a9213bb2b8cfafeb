// Waits for the resources of src/native/io.rs to become ready.

import { io } from '#native'
import { currentContext } from './async-context.js'
import { withOwner } from './owner.js'

/** The watchers whose resource isn't ready yet. */
export const watchers = new Set()

/** Calls `callback` once, when `resource` is ready. Cancel it before closing the resource. */
export class Watcher {
  context = withOwner(currentContext(), undefined)
  /** Whether this is a request or unsent data, which the attempt finishes, and not a possibly idle connection. */
  isTransfer = true
  /** Whether the handler has written to the connection outside steps, and has had no answer since. */
  isHandlerWaiting = () => false

  /** @param {() => boolean} hasRef whether anything may be waiting for it */
  constructor(resource, callback, hasRef = () => true) {
    this.resource = resource
    this.callback = callback
    this.hasRef = hasRef
    watchers.add(this)
  }

  cancel() {
    watchers.delete(this)
  }
}

/** Blocks until a resource is ready, but at most for `timeout` milliseconds. Returns the watchers that are ready. */
export function waitForIo(timeout) {
  if (timeout <= 0 && watchers.size === 0) return []
  const waiting = [...watchers]
  const resources = waiting.map(({ resource }) => resource)
  return io.wait(resources, Math.max(timeout, 0)).map((index) => waiting[index])
}

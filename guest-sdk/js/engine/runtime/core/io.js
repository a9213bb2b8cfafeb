// Waits for the resources of src/native/io.rs to become ready.

import { io } from '#native'
import { currentContext } from './async-context.js'
import { withoutOwner } from './owner.js'

/** The watchers whose resource isn't ready yet. */
export const watchers = new Set()

/** Counts the timers that have fired, the connections that have opened, and the reads from them. */
export const events = { count: 0 }

/** Calls `callback` once, when `resource` is ready. Cancel it before closing the resource. */
export class Watcher {
  context = withoutOwner(currentContext())
  /** Whether this is a request or unsent data, which the attempt finishes, and not a possibly idle connection. */
  isTransfer = true
  /** Whether the handler has written to the connection outside steps, and has had no answer since. */
  isHandlerWaiting = () => false
  /** Whether the connection awaits a reply to a write made after `events.count` passed this count. */
  awaitsReplySince = (_count) => false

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

/** Blocks until one of `candidates` is ready, but at most for `timeout` milliseconds. Returns those that are ready. */
export function waitForIo(candidates, timeout) {
  const waiting = [...candidates]
  if (timeout <= 0 && waiting.length === 0) return []
  const resources = waiting.map(({ resource }) => resource)
  return io.wait(resources, Math.max(timeout, 0)).map((index) => waiting[index])
}

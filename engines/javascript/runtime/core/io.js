// Waits for WASI resources to become ready.

import { subscribeDuration } from 'wasi:clocks/monotonic-clock@0.2.12'
import { poll } from 'wasi:io/poll@0.2.12'

/** The watchers whose resource isn't ready yet. */
export const watchers = new Set()

/** Calls `callback` once, when `resource` is ready. Cancel it before dropping the resource. */
export class Watcher {
  /** @param {() => boolean} hasRef whether the attempt must wait for it */
  constructor(resource, callback, hasRef = () => true) {
    this.pollable = resource.subscribe()
    this.callback = callback
    this.hasRef = hasRef
    watchers.add(this)
  }

  cancel() {
    if (watchers.delete(this)) this.pollable[Symbol.dispose]()
  }
}

/** Blocks until a resource is ready, but at most for `timeout` milliseconds. Returns the watchers that are ready. */
export function waitForIo(timeout) {
  if (timeout <= 0 && watchers.size === 0) return []
  const waiting = [...watchers]
  const pollables = waiting.map(({ pollable }) => pollable)
  const deadline = timeout === Infinity ? undefined : subscribeDuration(BigInt(Math.ceil(Math.max(timeout, 0) * 1e6)))
  const ready = poll(deadline === undefined ? pollables : [...pollables, deadline])
  deadline?.[Symbol.dispose]()
  return ready.filter((index) => index < waiting.length).map((index) => waiting[index])
}

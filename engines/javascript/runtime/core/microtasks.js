// The queues of `process.nextTick` and of microtasks, and the errors that nothing catches.

import { currentContext, enterContext } from './async-context.js'

/** A first-in, first-out queue of callbacks with their async contexts. */
class TaskQueue {
  first
  last

  push(callback, context) {
    const task = { callback, context, next: undefined }
    if (this.first === undefined) this.first = task
    else this.last.next = task
    this.last = task
  }

  drain() {
    while (this.first !== undefined && uncaught === undefined) {
      const { callback, context, next } = this.first
      this.first = next
      if (next === undefined) this.last = undefined
      runCallback(callback, context)
    }
  }
}

const ticks = new TaskQueue()
export const microtasks = new TaskQueue()

/** The first error that nothing has caught, as `{ error, context }`. No more callbacks run once it is set. */
export let uncaught

/** Fails the attempt with `error`, whatever the calling code does next. */
export function reportError(error) {
  uncaught ??= { error, context: currentContext }
}

/** Throws `error`, and fails the attempt even if it is caught. */
export function failAttempt(error) {
  reportError(error)
  throw error
}

/** Call this before an effect that outlasts the attempt, because synchronous code keeps running after a failure. */
export function throwIfFailed() {
  if (uncaught !== undefined) throw uncaught.error
}

/** Runs a callback of the event loop. An exception fails the attempt. */
export function runCallback(callback, context) {
  enterContext(context)
  try {
    callback()
  } catch (error) {
    reportError(error)
  }
}

/** Runs both queues until they are empty, ticks first, as Node does after each callback. */
export function runMicrotasks() {
  while ((ticks.first !== undefined || microtasks.first !== undefined) && uncaught === undefined) {
    ticks.drain()
    microtasks.drain()
  }
}

export function queueMicrotask(callback) {
  microtasks.push(checkCallback(callback), currentContext)
}

export function nextTick(callback, ...args) {
  checkCallback(callback)
  ticks.push(() => callback(...args), currentContext)
}

export function checkCallback(callback) {
  if (typeof callback !== 'function') throw new TypeError(`the callback must be a function, not ${typeof callback}`)
  return callback
}

// The queue of `process.nextTick`, the job queue of QuickJS, and the errors that nothing catches.

import { interpreter } from '#native'
import { currentContext, enterContext } from './async-context.js'
import { isLeftOver } from './owner.js'

const { hasJobs, nextJobContext, runJob } = interpreter

/** The callbacks of `nextTick` with their async contexts, as a linked list. */
let firstTick
let lastTick

/** The first error that nothing has caught, as `{ error, context }`. No more callbacks run once it is set. */
export let uncaught

/** For each rejected promise without a handler, `{ reason, context }`. */
export const unhandledRejections = new Map()

/** QuickJS calls this when a promise without a handler is rejected, and again if it gets one. */
export function trackRejection(promise, reason, isHandled) {
  if (isHandled) unhandledRejections.delete(promise)
  else unhandledRejections.set(promise, { reason, context: currentContext() })
}

/** Is called instead with the errors of code that an earlier attempt has started. */
let onLateError

export function watchLateErrors(callback) {
  onLateError = callback
}

/** Fails the attempt with `error`, whatever the calling code does next, unless that code is left over. */
export function reportError(error) {
  const context = currentContext()
  if (isLeftOver(context)) onLateError(error)
  else uncaught ??= { error, context }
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

export const hasMicrotasks = () => firstTick !== undefined || hasJobs()

/** Runs both queues until they are empty, ticks first, as Node does after each callback. */
export function runMicrotasks() {
  while (hasMicrotasks() && uncaught === undefined) {
    runTicks()
    runJobs()
  }
}

function runTicks() {
  while (firstTick !== undefined && uncaught === undefined) {
    const { callback, context, next } = firstTick
    firstTick = next
    if (next === undefined) lastTick = undefined
    runCallback(callback, context)
  }
}

/** If set, it is called with the async context of each job before the job runs. */
let beforeJob

export function watchJobs(callback) {
  beforeJob = callback
}

/** Runs promise reactions and the callbacks of `queueMicrotask`. */
export function runJobs() {
  try {
    while (uncaught === undefined) {
      beforeJob?.(nextJobContext())
      if (!runJob()) return
    }
  } catch (error) {
    reportError(error)
  }
}

const queueJob = globalThis.queueMicrotask

/** QuickJS's own function would report an error only after the callback's context is gone. */
export function queueMicrotask(callback) {
  checkCallback(callback)
  queueJob(() => runCallback(callback, currentContext()))
}

export function nextTick(callback, ...args) {
  checkCallback(callback)
  const tick = { callback: () => callback(...args), context: currentContext(), next: undefined }
  if (firstTick === undefined) firstTick = tick
  else lastTick.next = tick
  lastTick = tick
}

export function checkCallback(callback) {
  if (typeof callback === 'function') return
  const error = new TypeError(`the callback must be a function, not ${typeof callback}`)
  throw Object.assign(error, { code: 'ERR_INVALID_ARG_TYPE' })
}

// The event loop. Like Node's, each turn runs expired timers, then I/O callbacks, then immediates, and microtasks after
// every callback.

import { runInContext } from './async-context.js'
import { now } from './clock.js'
import { events, waitForIo, watchers } from './io.js'
import { reportError, runCallback, runMicrotasks, uncaught, unhandledRejections } from './microtasks.js'
import { isLeftOver, withoutOwner } from './owner.js'
import { immediates, setImmediate, timers } from './timers.js'

/** The callbacks that run as soon as no microtask is left. */
const quietCallbacks = []

/** The caller of `whenDone`. */
let waiter

const hasRef = (handle) => handle.hasRef()
const isTransfer = (handle) => handle.isTransfer && handle.hasRef()
const hasIo = () => watchers.size > 0 && watchers.values().some(hasRef)
const hasImmediates = () => immediates.size > 0 && immediates.values().some(hasRef)

/** Whether any callback that keeps Node's process alive is pending. */
export const hasCallbacks = () => hasIo() || hasImmediates() || timers.some(hasRef)

/** Whether ready callbacks, HTTP requests or unsent data are pending. Timers and idle connections don't count. */
export function hasUnfinishedWork() {
  // Most attempts schedule nothing, and this check is the cheaper one.
  if (watchers.size + immediates.size + timers.length === 0) return false
  return hasImmediates() || watchers.values().some(isTransfer) || timers.some(isTransfer)
}

/** Like `hasUnfinishedWork`, but without the work of earlier attempts. */
export function hasOwnUnfinishedWork() {
  const isOwn = (handle) => !isLeftOver(handle.context)
  if (immediates.values().filter(isOwn).some(hasRef)) return true
  return watchers.values().filter(isOwn).some(isTransfer) || timers.filter(isOwn).some(isTransfer)
}

/**
 * Runs until an error is uncaught or `shouldContinue` returns false, which it must if no callback is pending. That is
 * also asked at the end of the `grace` period, if there is one.
 */
export function runEventLoop(shouldContinue, grace) {
  const isAlive = () => uncaught === undefined && shouldContinue()
  checkpoint()
  while (isAlive()) turn(isAlive, grace?.end)
}

/** Resolves after the first turn of the loop at whose end `isBusy` returns false. */
export const whenDone = (isBusy) => new Promise((resolve) => setImmediate(() => (waiter = { isBusy, resolve })))

/** Calls back once the microtasks have run, and before any other callback. */
export function afterMicrotasks(callback) {
  quietCallbacks.push(callback)
}

function turn(isAlive, wakeAt) {
  runDueTimers()
  if (!isAlive()) return
  dispatchIo(waitForIo(watchers, hasImmediates() ? 0 : timeUntilNextTimer(wakeAt)))
  runImmediates()
  if (waiter !== undefined && !waiter.isBusy()) {
    setImmediate(waiter.resolve)
    waiter = undefined
  }
}

function timeUntilNextTimer(wakeAt) {
  const next = timers.length > 0 ? timers[0].due - now() : Infinity
  return wakeAt !== undefined && wakeAt > now() ? Math.min(next, wakeAt - now()) : next
}

export function runDueTimers() {
  const started = timers.length > 0 ? now() : 0
  while (timers[0]?.due <= started && uncaught === undefined) {
    const [timer] = timers
    timer.expire()
    events.count++
    dispatch(timer.hasRef() ? timer : { callback: timer.callback, context: withoutOwner(timer.context) })
  }
}

/** Reads what has arrived of the responses that nothing awaits, without waiting. That ends most such requests. */
export function readArrivedResponses() {
  while (watchers.size > 0 && uncaught === undefined) {
    const transfers = [...watchers].filter((watcher) => watcher.isTransfer)
    const ready = waitForIo(transfers, 0)
    if (ready.length === 0) return
    dispatchIo(ready)
  }
}

function dispatchIo(ready) {
  for (const watcher of ready) {
    if (!watchers.has(watcher)) continue
    watcher.cancel()
    dispatch(watcher)
  }
}

/** Runs the immediates that are scheduled now. */
export function runImmediates() {
  for (const immediate of [...immediates]) {
    if (immediates.delete(immediate)) dispatch(immediate)
  }
}

function dispatch({ callback, context }) {
  if (uncaught !== undefined) return
  runCallback(callback, context)
  checkpoint()
}

/** Runs the microtasks, and fails the attempt if they leave a rejection unhandled. */
export function checkpoint() {
  runMicrotasks()
  reportUnhandledRejections()
  while (quietCallbacks.length > 0 && uncaught === undefined) {
    dispatch({ callback: quietCallbacks.shift(), context: undefined })
  }
}

function reportUnhandledRejections() {
  if (unhandledRejections.size === 0) return
  for (const { reason, context } of unhandledRejections.values()) runInContext(context, () => reportError(reason))
  unhandledRejections.clear()
}

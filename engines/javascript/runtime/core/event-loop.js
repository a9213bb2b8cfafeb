// The event loop. Like Node's, each turn runs expired timers, then I/O callbacks, then immediates, and microtasks after
// every callback.

import { currentContext, runInContext } from './async-context.js'
import { now } from './clock.js'
import { waitForIo, watchers } from './io.js'
import { reportError, runCallback, runMicrotasks, uncaught, unhandledRejections } from './microtasks.js'
import { immediates, timers } from './timers.js'

/** The number of calls of `finishOtherWork` on the stack. */
let nesting = 0

const hasRef = (handle) => handle.hasRef()
const hasIo = () => watchers.size > 0 && watchers.values().some(hasRef)
const hasImmediates = () => immediates.size > 0 && immediates.values().some(hasRef)
const isAlive = () => uncaught === undefined && (hasIo() || hasImmediates() || timers.some(hasRef))

/** Runs until no work is pending or an error is uncaught. */
export function runEventLoop() {
  checkpoint()
  // Most attempts schedule nothing, and this check is the cheaper one.
  if (watchers.size + immediates.size + timers.length === 0) return
  while (isAlive()) turn(isAlive)
}

/**
 * Blocks the calling code and runs other work, as long as I/O or immediates are pending or `isBusy` returns true.
 * @param {(timers: object[]) => boolean} isBusy receives the timers that keep the loop alive
 */
export function finishOtherWork(isBusy) {
  const shouldContinue = () => isAlive() && (hasIo() || hasImmediates() || isBusy(timers.filter(hasRef)))
  nesting++
  runInContext(currentContext(), () => {
    checkpoint()
    while (shouldContinue()) turn(shouldContinue)
  })
  nesting--
}

function turn(shouldContinue) {
  const started = timers.length > 0 ? now() : 0
  while (timers[0]?.due <= started && uncaught === undefined) {
    const [timer] = timers
    timer.expire()
    dispatch(timer)
  }
  if (!shouldContinue()) return

  for (const watcher of waitForIo(hasImmediates() ? 0 : timers.length > 0 ? timers[0].due - now() : Infinity)) {
    if (!watchers.has(watcher)) continue
    watcher.cancel()
    dispatch(watcher)
  }

  runImmediates()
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
  // Code that is blocked by a nested loop may still attach a handler.
  if (unhandledRejections.size > 0 && nesting === 0) reportUnhandledRejection()
}

/** Fails the attempt if a rejected promise has no handler, unless `isExempt` returns true for its reason. */
export function reportUnhandledRejection(isExempt) {
  for (const { reason, context } of unhandledRejections.values()) {
    if (!isExempt?.(reason)) runInContext(context, () => reportError(reason))
  }
}

// The event loop. Like Node's, each turn runs expired timers, then I/O callbacks, then immediates, and microtasks after
// every callback.

import { runInContext } from './async-context.js'
import { now } from './clock.js'
import { waitForIo, watchers } from './io.js'
import { reportError, runCallback, runMicrotasks, uncaught, unhandledRejections } from './microtasks.js'
import { immediates, timers } from './timers.js'

const hasRef = (handle) => handle.hasRef()
const hasIo = () => watchers.size > 0 && watchers.values().some(hasRef)
const hasImmediates = () => immediates.size > 0 && immediates.values().some(hasRef)

/** Whether I/O or immediates are pending. */
export const hasCallbacks = () => hasIo() || hasImmediates()

const isAlive = () => uncaught === undefined && (hasCallbacks() || timers.some(hasRef))

/** Runs until no work is pending or an error is uncaught. */
export function runEventLoop() {
  checkpoint()
  // Most attempts schedule nothing, and this check is the cheaper one.
  if (watchers.size + immediates.size + timers.length === 0) return
  while (isAlive()) turn()
}

function turn() {
  const started = timers.length > 0 ? now() : 0
  while (timers[0]?.due <= started && uncaught === undefined) {
    const [timer] = timers
    timer.expire()
    dispatch(timer)
  }
  if (!isAlive()) return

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
  if (unhandledRejections.size === 0) return
  const [{ reason, context }] = unhandledRejections.values()
  runInContext(context, () => reportError(reason))
}

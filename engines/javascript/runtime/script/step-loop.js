// The event loop as the SDK's scheduler sees it.

import { attempt } from '#native'
import { runInContext } from '../core/async-context.js'
import { now } from '../core/clock.js'
import { hasCallbacks } from '../core/event-loop.js'
import { runCallback } from '../core/microtasks.js'
import { interceptTimeouts, setImmediate, setInterval, timers } from '../core/timers.js'

/** Returns the `loop` argument of `Steps`. `currentStep` returns the step that started the running code. */
export function stepLoop(currentStep) {
  // A finished step doesn't run again, so a suspension would lose its timers.
  const belongsToStep = (timer) => timer.hasRef() && !timer.repeats && runInContext(timer.context, currentStep)
  return {
    isBusy: () => hasCallbacks() || timers.some(belongsToStep),
    nextTask: () => new Promise((resolve) => setImmediate(resolve)),
    delay,
    // QuickJS counts references, so a promise that was thrown away is already gone.
    collectGarbage() {},
  }
}

/** An interval is never taken for the handler's own work. */
function delay(ms, callback) {
  const interval = setInterval(() => {
    interval.close()
    callback()
  }, ms)
  return () => interval.close()
}

/** Lets the scheduler of `steps` decide when the handler's timeouts fire. */
export function makeTimeoutsDurable(steps) {
  interceptTimeouts((timeout) => {
    const { callback, context } = timeout
    let hasFired = false
    const timer = {
      timeout,
      isActive: () => !timeout.isCleared && timeout.hasRef(),
      remainingMs,
      fire() {
        hasFired = true
        timeout.unschedule()
        runInContext(context, () => runCallback(callback, context))
      },
    }
    const expire = steps.addTimer(timer)
    if (steps.isInLoser()) clearHopelessTimers([timer])
    function remainingMs() {
      return timeout.due === undefined ? 0 : Math.max(0, timeout.due - now())
    }
    // `refresh` can make a timeout fire again.
    if (expire !== undefined) timeout.callback = () => (hasFired || !timeout.hasRef() ? callback() : expire())
  })
}

/** Clears the timers that have lost a race and would outlast the attempt, which could then never complete. */
export function clearHopelessTimers(losers) {
  for (const timer of losers) {
    if (timer.remainingMs() > attempt.remainingMs()) timer.timeout.close()
  }
}

// The event loop as the SDK's scheduler sees it.

import { attempt } from '#native'
import { watchAbortTimeouts } from '#sdk/attempt/abort-timeouts.js'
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
    watchTimers: watchIntervals,
    nextTask: () => new Promise((resolve) => setImmediate(resolve)),
    delay,
    // QuickJS counts references, so a promise that was thrown away is already gone.
    collectGarbage() {},
  }
}

function watchIntervals(maxMs) {
  const limit = Math.min(maxMs, attempt.remainingMs() / 2)
  const short = timers.filter((timer) => timer.repeats && timer.delay < limit)
  const noted = short.map((timer) => ({ timer, due: timer.due }))
  return () => noted.some(({ timer, due }) => timer.hasRef() && timer.due === due)
}

/** Unlike a timeout, an interval isn't taken over by the scheduler. */
function delay(ms, callback) {
  const interval = setInterval(() => {
    interval.close()
    callback()
  }, ms)
  return () => interval.close()
}

/** Lets the scheduler of `steps` decide when the handler's timeouts fire. */
export function makeTimeoutsDurable(steps) {
  watchAbortTimeouts(
    () => steps.current() === undefined,
    (timer) => steps.addTimer(timer),
  )
  interceptTimeouts((timeout) => {
    const { callback, context } = timeout
    let hasFired = false
    const timer = {
      timeout,
      isActive: () => !timeout.isCleared && timeout.hasRef(),
      isCleared: () => timeout.isCleared,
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
    // The timer of an `AbortSignal` has no timeout that could hold up the attempt.
    if (timer.remainingMs() > attempt.remainingMs()) timer.timeout?.close()
  }
}

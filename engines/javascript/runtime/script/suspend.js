// What sleeps and waits need from the event loop. Their host functions may end the attempt without returning.

import { fatal } from '#sdk/attempt/answers.js'
import { SignalTimeout, WaitPromise } from '#sdk/attempt/steps.js'
import { runInContext } from '../core/async-context.js'
import { finishOtherWork, reportUnhandledRejection } from '../core/event-loop.js'
import { failAttempt, reportError, throwIfFailed } from '../core/microtasks.js'

/** Each call that waits for other work stays on the stack. */
const MAX_WAITING = 16

let waiting = 0

/** Whether a sleep or a wait has returned, and the code that called it hasn't awaited anything since. */
let hasJustWaited = false

/**
 * Lets other steps and requests finish, and then calls `suspend`. It also waits for timers set by a step, because a
 * finished step doesn't run again. If any of that work fails, so does the attempt, and this throws instead.
 */
export function suspendWhenIdle(steps, suspend) {
  if (waiting === MAX_WAITING) {
    failAttempt(fatal(`more than ${MAX_WAITING} sleeps began at once, counting waits: wait outside concurrent work`))
  }
  const belongsToStep = (timer) => !timer.repeats && runInContext(timer.context, steps.current) !== undefined
  waiting++
  finishOtherWork((timers) => steps.active().length > 0 || timers.some(belongsToStep))
  waiting--
  // In `Promise.all([wait, wait])`, the first has no handler until the second returns. Its timeout is stored, so it
  // isn't lost if the attempt ends here.
  reportUnhandledRejection((reason) => reason instanceof SignalTimeout)
  throwIfFailed()
  hasJustWaited = true
  queueMicrotask(() => (hasJustWaited = false))
  return suspend()
}

// A sleep or wait is over by the time it returns, so it would win a race against work that had finished long before.
// The promise of an `async` function that sleeps is an ordinary one, so that case shows only in the timing.
for (const name of ['race', 'any']) {
  const combine = Promise[name]
  Promise[name] = function (iterable) {
    const promises = [...iterable]
    if (hasJustWaited || promises.some((promise) => promise instanceof WaitPromise)) {
      const remedy = "for a timeout, use AbortSignal.timeout or waitForSignal's `timeout` option"
      reportError(fatal(`ctx.sleep can't be used in Promise.${name}, nor can waitForSignal or waitForJobs: ${remedy}`))
    }
    return combine.call(this, promises)
  }
}

// What a sleep needs from the event loop. The host's `sleep` ends the attempt without returning.

import { sleep } from 'jobq:handler/steps@0.1.1'
import { fatal } from '../attempt/answers.js'
import { SleepPromise } from '../attempt/steps.js'
import { runInContext } from './async-context.js'
import { finishOtherWork, reportUnhandledRejection } from './event-loop.js'
import { reportError, uncaught } from './microtasks.js'

/** Each sleep that waits for other work stays on the stack, whose overflow would be a trap. */
const MAX_WAITING = 16

let waiting = 0

/**
 * Lets other steps and requests finish, and then sleeps. It also waits for timers set by a step, because a finished
 * step doesn't run again. If any of that work fails, so does the attempt, and this returns without sleeping.
 */
export function sleepWhenIdle(steps, name, duration) {
  if (waiting === MAX_WAITING) {
    return reportError(fatal(`more than ${MAX_WAITING} sleeps began at once: sleep once, outside the concurrent work`))
  }
  const belongsToStep = (timer) => !timer.repeats && runInContext(timer.context, steps.current) !== undefined
  waiting++
  finishOtherWork((timers) => steps.active().length > 0 || timers.some(belongsToStep))
  waiting--
  reportUnhandledRejection()
  if (uncaught === undefined) sleep(name, duration)
}

// A sleep is over by the time it returns, so it would win a race against work that had finished long before.
for (const name of ['race', 'any']) {
  const combine = Promise[name]
  Promise[name] = function (iterable) {
    const promises = [...iterable]
    if (promises.some((promise) => promise instanceof SleepPromise)) {
      reportError(fatal(`ctx.sleep can't be used in Promise.${name}: for a timeout, use AbortSignal.timeout`))
    }
    return combine.call(this, promises)
  }
}

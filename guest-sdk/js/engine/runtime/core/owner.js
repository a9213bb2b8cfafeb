// Whose code is running: the handler's own, a step's, or nobody's. The SDK's workflow/environment.js defines that.
//
// The owner is a part of the async context. The event loop removes it for callbacks of I/O and of unreferenced timers.
// The context also records which attempt started the code, because timers outlive their attempt in a reused instance.

import { currentContext, runInContext } from './async-context.js'

const OWNER = Symbol('owner')
const ATTEMPT = Symbol('attempt')

/** The number of attempts that this instance has ended, which identifies the running one. */
let running = 0

/** From now on, everything that has been started is left over. */
export function endAttempt() {
  running += 1
}

/** Returns the attempt that has started the code. Code that the runtime itself calls belongs to the running one. */
export const attemptOf = (context) => context?.get(ATTEMPT) ?? running

export const runningAttempt = () => running

/** Whether the code was started by an earlier attempt. */
export const isLeftOver = (context) => attemptOf(context) !== running

/** Returns a context that belongs to `attempt`, even once that has ended. In another attempt, it has no owner. */
export function withAttempt(context, attempt) {
  if (context?.get(ATTEMPT) === attempt) return context
  return new Map(context).set(ATTEMPT, attempt).set(OWNER, undefined)
}

/** Returns `handler`, `step` or undefined. */
export const ownerOf = (context) => (isLeftOver(context) ? undefined : context?.get(OWNER))

export const currentOwner = () => ownerOf(currentContext())

/** Returns a context that differs only in having no owner. */
export function withoutOwner(context) {
  return ownerOf(context) === undefined ? context : new Map(context).set(OWNER, undefined)
}

/** Calls `callback` as code of the running attempt. */
export function runAs(owner, callback) {
  return runInContext(new Map(currentContext()).set(OWNER, owner).set(ATTEMPT, running), callback)
}

// Runs one attempt: the handler, and all the work that it starts.

import { attempt } from '#native'
import { parsePayload, retry, serializeResult, thrownAnswer } from '#sdk/attempt/answers.js'
import { createContext, startContext } from '#sdk/attempt/context.js'
import { Steps } from '#sdk/attempt/steps.js'
import { runInContext } from '../core/async-context.js'
import { runEventLoop } from '../core/event-loop.js'
import { reportError, runJobs, throwIfFailed, uncaught } from '../core/microtasks.js'
import { hasListeners, process } from '../node/process.js'
import { suspendWhenIdle } from './suspend.js'
import { handler, runTopLevel } from './top-level.js'

const host = {
  ...attempt,
  begin: unlessFailed(attempt.begin),
  finish: unlessFailed(attempt.finish),
  sleep: whenIdle((name, duration) => attempt.sleep(name, Number(duration))),
  waitForSignal: whenIdle((name, timeout) => attempt.waitForSignal(name, toNumber(timeout))),
  waitForJobs: whenIdle(attempt.waitForJobs),
  enqueueIn: (step, job, options) => attempt.enqueueIn(step, { ...job, delayMs: toNumber(job.delayMs) }, options),
}
const steps = new Steps(host)
const ctx = createContext(host, steps)

const toNumber = (value) => (value === null ? null : Number(value))

/** A step that is stored after the attempt has failed would let the next attempt skip the failure. */
function unlessFailed(hostFunction) {
  return (...args) => {
    throwIfFailed()
    return hostFunction(...args)
  }
}

function whenIdle(hostFunction) {
  return (...args) => suspendWhenIdle(steps, () => hostFunction(...args))
}

/** Returns the result as JSON, or an answer such as `retry(…)`. */
export function handle(id, jobType, payload, number, maxAttempts) {
  startContext(ctx, { id, jobType, attempt: number, maxAttempts })
  try {
    return serializeResult(run(parsePayload(payload)))
  } catch (thrown) {
    const error = uncaught === undefined ? thrown : runInContext(uncaught.context, () => steps.blame(uncaught.error))
    return thrownAnswer(error)
  }
}

function run(payload) {
  let result
  let isPending = true
  const settle = (value) => {
    result = value
    isPending = false
  }
  const callHandler = (handle) => {
    const returned = handle(payload, ctx)
    if (typeof returned?.then === 'function') returned.then(settle, reportError)
    else settle(returned)
  }

  if (handler === undefined) runTopLevel(callHandler)
  else callHandler(handler)
  runJobs()
  runEventLoop()
  if (hasListeners && uncaught === undefined) {
    process.emit('beforeExit', 0)
    runEventLoop()
    process.emit('exit', 0)
  }

  if (uncaught !== undefined) throw uncaught.error
  if (process.exitCode) throw retry(`the handler set process.exitCode to ${process.exitCode}`)
  if (isPending) {
    const what = handler === undefined ? 'a promise that top-level code awaits' : "the handler's promise"
    throw retry(`${what} can never settle: no timer, request or connection is pending`)
  }
  steps.checkSettled()
  return result
}

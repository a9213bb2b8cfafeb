// Runs one attempt: the handler, and all the work that it starts.

import { attempt } from '#native'
import { parsePayload, retry, serializeResult, thrownAnswer } from '#sdk/attempt/answers.js'
import { createContext, startContext } from '#sdk/attempt/context.js'
import { Steps } from '#sdk/attempt/steps.js'
import { runInContext } from '../core/async-context.js'
import { runEventLoop } from '../core/event-loop.js'
import { checkBeforeEffects, reportError, runJobs, uncaught } from '../core/microtasks.js'
import { hasListeners, process } from '../node/process.js'
import { clearHopelessTimers, makeTimeoutsDurable, stepLoop } from './step-loop.js'
import { handler, runTopLevel } from './top-level.js'

const host = {
  ...attempt,
  start: unlessFailed(attempt.start),
  end: unlessFailed(attempt.end),
  enqueueIn: (step, job, options) => attempt.enqueueIn(step, { ...job, delayMs: toNumber(job.delayMs) }, options),
}
const steps = new Steps(host, stepLoop(() => steps.current()))
const ctx = createContext(host, steps)

checkBeforeEffects(() => steps.checkNoWaitIsSkipped())

/** What the handler has thrown, as `{ error }`. */
let failure

const toNumber = (value) => (value === null ? null : Number(value))

/** A step that is stored after the attempt has failed would let the next attempt skip the failure. */
function unlessFailed(hostFunction) {
  return (...args) => {
    if (uncaught !== undefined) throw uncaught.error
    return hostFunction(...args)
  }
}

/** Returns the result as JSON, or an answer such as `retry(…)`. */
export function handle(id, jobType, payload, number, maxAttempts) {
  startContext(ctx, { id, jobType, attempt: number, maxAttempts })
  try {
    return serializeResult(run(parsePayload(payload)))
  } catch (thrown) {
    return thrownAnswer(finalError(thrown))
  }
}

function finalError(thrown) {
  const isUncaught = failure === undefined && uncaught !== undefined
  try {
    return steps.fail(isUncaught ? runInContext(uncaught.context, () => steps.blame(uncaught.error)) : thrown)
  } catch (refusal) {
    return refusal
  }
}

/** Lets the running steps finish before the attempt fails, or the next attempt would repeat them. */
function failHandler(error) {
  failure = { error }
  const report = () => reportError(error)
  if (steps.hasUnsettled()) steps.close().then(report, report)
  else report()
}

function run(payload) {
  let result
  let isPending = true
  const settle = (value) => {
    result = value
    isPending = false
    clearHopelessTimers(steps.returned())
  }
  const callHandler = (handle) => {
    makeTimeoutsDurable(steps)
    const returned = handle(payload, ctx)
    if (typeof returned?.then === 'function') returned.then(settle, failHandler)
    else settle(returned)
  }

  if (handler === undefined) runTopLevel(callHandler)
  else callHandler(handler)
  runJobs()
  runEventLoop()
  if (hasListeners && uncaught === undefined && failure === undefined) {
    process.emit('beforeExit', 0)
    runEventLoop()
    process.emit('exit', 0)
  }

  if (failure !== undefined) throw failure.error
  if (uncaught !== undefined) throw uncaught.error
  if (process.exitCode) throw retry(`the handler set process.exitCode to ${process.exitCode}`)
  if (isPending) {
    const what = handler === undefined ? 'a promise that top-level code awaits' : "the handler's promise"
    throw retry(`${what} can never settle: no timer, request or connection is pending`)
  }
  steps.checkSettled()
  return result
}

// Runs one attempt: the handler, its running steps, and then the requests, writes and timers that it has left.

import { attempt, reuse } from '#native'
import { fatal, Misuse, retry, thrownAnswer } from '#sdk/handler/answers.js'
import { describe } from '#sdk/handler/describe.js'
import { Invocation } from '#sdk/handler/invocation.js'
import { failedLate } from '#sdk/workflow/mistakes.js'
import { currentContext, enterContext, runInContext } from '../core/async-context.js'
import { hasCallbacks, hasUnfinishedWork, readArrivedResponses, runDueTimers, runEventLoop } from '../core/event-loop.js'
import { GracePeriod } from '../core/grace-period.js'
import { runJobs, uncaught, watchJobs, watchLateErrors } from '../core/microtasks.js'
import { endAttempt, runningAttempt, withAttempt } from '../core/owner.js'
import { isCompressingIntoFile } from '../node/compressors.js'
import { forgetVariablesOfAttempt } from '../node/environment.js'
import { process } from '../node/process.js'
import { emitBeforeExit, emitExit, hasExitHooks } from './exit-hooks.js'
import { createHost, endedError, revoke } from './host.js'
import { handler, runTopLevel } from './top-level.js'
import { loop } from './workflow-loop.js'

const UNFINISHED_STREAM =
  'the handler returned while a `zlib` stream was writing to a file, which is now incomplete; end the stream, and ' +
  'await its `pipeline`'

// These are created ahead of their attempt, so that the first ones are a part of the engine's memory.
let host = createHost()
let invocation = new Invocation(host, loop)

/** `{ json }` or `{ error }`, once the handler has ended and its running steps are stored. */
let outcome

/** Returns the result as JSON, or an answer such as `retry(…)`. */
export function handle(id, type, payload, number, maxAttempts) {
  host.job = { id, type, attempt: number, maxAttempts }
  try {
    const context = currentContext()
    // In a process that had kept running, the timers of earlier jobs would have fired by now.
    if (handler !== undefined) runInContext(context, runDueTimers)
    const json = runHandler(payload)
    attempt.returned(json)
    finishWork()
    if (reuse.isEnabled()) prepareNextAttempt(context)
    return json
  } catch (thrown) {
    return thrownAnswer(thrown)
  }
}

/** Returns the result as JSON, or throws as the handler does. */
function runHandler(payload) {
  const start = (handle) =>
    invocation.run(handle, payload).then(
      (json) => (outcome = { json }),
      (error) => (outcome = { error }),
    )
  if (handler === undefined) runTopLevel(start)
  else start(handler)
  runJobs()
  runEventLoop(() => outcome === undefined && hasCallbacks())

  const ending = outcome ?? invocation.ending
  if (ending !== undefined && 'error' in ending) throw ending.error
  throwIfUncaught()
  if (outcome === undefined) {
    throw retry(`${whatIsStuck()} can never settle: no timer, request or connection is pending`)
  }
  return outcome.json
}

function whatIsStuck() {
  if (handler === undefined) return 'a promise that top-level code awaits'
  return invocation.ending === undefined ? "the handler's promise" : "a step's promise"
}

function finishWork() {
  runLeftWork()
  if (hasExitHooks() && uncaught === undefined) {
    emitBeforeExit()
    runLeftWork()
    emitExit()
  }
  throwIfUncaught()
  if (isCompressingIntoFile()) throw fatal(UNFINISHED_STREAM)
  if (process.exitCode) throw retry(`the handler set process.exitCode to ${process.exitCode}`)
}

function runLeftWork() {
  const grace = new GracePeriod()
  runEventLoop(() => hasUnfinishedWork() || grace.hasWork(), grace)
}

/** Ends the attempt, but keeps its timers and connections. `context` is the one in which the attempt began. */
function prepareNextAttempt(context) {
  // Rejecting the wait would run code that a fresh instance never runs. Abandoning it could leak a lock.
  if (invocation.startedWorkflow?.hasPendingCall()) return reuse.retireForOpenWait()
  readArrivedResponses()
  throwIfUncaught()

  invocation.stop(endedError)
  revoke(host)
  watchJobs(undefined)
  endAttempt()
  enterContext(withAttempt(context, runningAttempt()))
  forgetVariablesOfAttempt()
  host = createHost()
  invocation = new Invocation(host, loop)
  outcome = undefined
}

watchLateErrors((error) => {
  attempt.write('warn', `a timer or task from an earlier job failed (this job is unaffected): ${describe(error)}`)
  reuse.retireForLateError()
})

/** If a finished step has started the failing code, a retry would skip it and complete, so the error becomes fatal. */
function throwIfUncaught() {
  if (uncaught === undefined) return
  const step = runInContext(uncaught.context, () => invocation.startedWorkflow?.currentFinishedStep())
  throw step === undefined ? uncaught.error : new Misuse(failedLate(step), { cause: uncaught.error })
}

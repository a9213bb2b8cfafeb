// Runs one attempt: the handler, its running steps, and then the requests and writes that it has left unfinished.

import { attempt } from '#native'
import { Misuse, retry, thrownAnswer } from '#sdk/handler/answers.js'
import { Invocation } from '#sdk/handler/invocation.js'
import { failedLate } from '#sdk/workflow/mistakes.js'
import { runInContext } from '../core/async-context.js'
import { hasCallbacks, hasUnfinishedWork, runEventLoop } from '../core/event-loop.js'
import { runJobs, uncaught } from '../core/microtasks.js'
import { hasListeners, process } from '../node/process.js'
import { host } from './host.js'
import { handler, runTopLevel } from './top-level.js'
import { loop } from './workflow-loop.js'

const invocation = new Invocation(host, loop)

/** `{ json }` or `{ error }`, once the handler has ended and its running steps are stored. */
let outcome

/** Returns the result as JSON, or an answer such as `retry(…)`. */
export function handle(id, type, payload, number, maxAttempts) {
  host.job = { id, type, attempt: number, maxAttempts }
  try {
    const json = runHandler(payload)
    attempt.returned(json)
    finishWork()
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
  runEventLoop(hasUnfinishedWork)
  if (hasListeners && uncaught === undefined) {
    process.emit('beforeExit', 0)
    runEventLoop(hasUnfinishedWork)
    process.emit('exit', 0)
  }
  throwIfUncaught()
  if (process.exitCode) throw retry(`the handler set process.exitCode to ${process.exitCode}`)
}

/** If a finished step has started the failing code, a retry would skip it and complete, so the error becomes fatal. */
function throwIfUncaught() {
  if (uncaught === undefined) return
  const step = runInContext(uncaught.context, () => invocation.workflow.currentFinishedStep())
  throw step === undefined ? uncaught.error : new Misuse(failedLate(step), { cause: uncaught.error })
}

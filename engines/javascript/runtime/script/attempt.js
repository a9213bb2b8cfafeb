// Runs one attempt: the handler, its running steps, and then the requests and writes that it has left unfinished.

import { attempt, workflow as workflowHost } from '#native'
import { Misuse, parsePayload, retry, serializeResult, thrownAnswer } from '#sdk/attempt/answers.js'
import { createContext, startContext } from '#sdk/attempt/context.js'
import { createWorkflow } from '#sdk/attempt/steps.js'
import { failedLate } from '#sdk/workflow/mistakes.js'
import { runInContext } from '../core/async-context.js'
import { hasCallbacks, hasUnfinishedWork, runEventLoop } from '../core/event-loop.js'
import { runJobs, uncaught } from '../core/microtasks.js'
import { runAs } from '../core/owner.js'
import { hasListeners, process } from '../node/process.js'
import { handler, runTopLevel } from './top-level.js'
import { loop } from './workflow-loop.js'

const host = {
  ...attempt,
  enqueueIn: (step, job, options) => attempt.enqueueIn(step, { ...job, delayMs: toNumber(job.delayMs) }, options),
}
const workflow = createWorkflow({ ...workflowHost, warn: (message) => attempt.write('warn', message) }, loop)
const ctx = createContext(host, workflow)

/** What the handler has returned or thrown, as `{ result }` or `{ error }`. */
let ending

/** Whether the handler has ended, and its running steps are stored. */
let isOver = false

const toNumber = (value) => (value === null ? null : Number(value))

/** Returns the result as JSON, or an answer such as `retry(…)`. */
export function handle(id, jobType, payload, number, maxAttempts) {
  startContext(ctx, { id, jobType, attempt: number, maxAttempts })
  try {
    const json = serializeResult(runHandler(parsePayload(payload)))
    attempt.returned(json)
    finishWork()
    return json
  } catch (thrown) {
    return thrownAnswer(thrown)
  }
}

/** Returns or throws as the handler does. */
function runHandler(payload) {
  const start = (handle) => runAs('handler', () => callHandler(handle, payload))
  if (handler === undefined) runTopLevel(start)
  else start(handler)
  runJobs()
  runEventLoop(() => !isOver && hasCallbacks())

  if (ending !== undefined && 'error' in ending) throw ending.error
  throwIfUncaught()
  if (!isOver) throw retry(`${whatIsStuck()} can never settle: no timer, request or connection is pending`)
  return ending.result
}

async function callHandler(handle, payload) {
  try {
    ending = { result: await handle(payload, ctx) }
  } catch (error) {
    ending = { error }
  }
  try {
    await workflow.end('result' in ending)
  } catch (error) {
    ending = { error }
  }
  isOver = true
}

function whatIsStuck() {
  if (handler === undefined) return 'a promise that top-level code awaits'
  return ending === undefined ? "the handler's promise" : "a step's promise"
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
  const step = runInContext(uncaught.context, () => workflow.currentFinishedStep())
  throw step === undefined ? uncaught.error : new Misuse(failedLate(step), { cause: uncaught.error })
}

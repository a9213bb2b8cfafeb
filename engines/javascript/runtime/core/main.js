// The entry point of the engine: the exports of wit/js.wit.

import './globals.js'
import * as context from 'jobq:handler/context@0.1.1'
import { write } from 'jobq:handler/log@0.1.1'
import { enqueueIn } from 'jobq:handler/queue@0.1.1'
import { begin, finish, forget, sleep, waitForJobs, waitForSignal } from 'jobq:handler/steps@0.1.1'
import { getEnvironment } from 'wasi:cli/environment@0.2.12'
import { getDirectories } from 'wasi:filesystem/preopens@0.2.12'
import { parsePayload, retry, serializeResult, thrownAnswer, toJobError } from '../attempt/answers.js'
import { createContext, startContext } from '../attempt/context.js'
import { describe } from '../attempt/inspect.js'
import { Steps } from '../attempt/steps.js'
import { hasListeners, process } from '../node/process.js'
import { compileApplication, handle, loadApplication } from './application.js'
import { runInContext } from './async-context.js'
import { runEventLoop } from './event-loop.js'
import { reportError, throwIfFailed, uncaught } from './microtasks.js'
import { suspendWhenIdle } from './suspend.js'

const { runGc } = globalThis.__cqjs

const host = {
  ...context,
  write,
  enqueueIn,
  begin: unlessFailed(begin),
  finish: unlessFailed(finish),
  forget,
  getEnvironment,
  getDirectories,
  sleep: whenIdle(sleep),
  waitForSignal: whenIdle(waitForSignal),
  waitForJobs: whenIdle(waitForJobs),
}
const steps = new Steps(host)
const ctx = createContext(host, steps)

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

/** Runs the handler and all the work that it starts. Returns its result. */
function runHandler(payload) {
  let result = (handle ?? loadApplication())(payload, ctx)
  let isPending = typeof result?.then === 'function'
  if (isPending) {
    result.then((value) => {
      result = value
      isPending = false
    }, reportError)
  }
  runEventLoop()
  if (hasListeners && uncaught === undefined) {
    process.emit('beforeExit', 0)
    runEventLoop()
    process.emit('exit', 0)
  }
  if (uncaught !== undefined) throw uncaught.error
  if (process.exitCode) throw retry(`the handler set process.exitCode to ${process.exitCode}`)
  if (isPending) throw retry("the handler's promise can never settle: no timer or request is pending")
  steps.checkSettled()
  return result
}

export const handler = {
  handle(job) {
    startContext(ctx, job)
    try {
      return serializeResult(runHandler(parsePayload(job.payload)))
    } catch (thrown) {
      const error = uncaught === undefined ? thrown : runInContext(uncaught.context, () => steps.blame(uncaught.error))
      throw toJobError(thrownAnswer(error))
    }
  },
}

export const compile = (script) => buildStep(() => compileApplication(script))

export const preload = () =>
  buildStep(() => {
    loadApplication()
    runEventLoop()
    throwIfFailed()
  })

function buildStep(work) {
  try {
    work()
  } catch (error) {
    throw describe(error).toWellFormed()
  }
  runGc()
}

// The entry point of the engine: the exports of wit/js.wit.

import './globals.js'
import * as context from 'jobq:handler/context@0.1.1'
import { write } from 'jobq:handler/log@0.1.1'
import { enqueueIn } from 'jobq:handler/queue@0.1.1'
import { begin, finish, forget, sleep } from 'jobq:handler/steps@0.1.1'
import { getEnvironment } from 'wasi:cli/environment@0.2.12'
import { getDirectories } from 'wasi:filesystem/preopens@0.2.12'
import { parsePayload, retry, serializeResult, thrownAnswer, toJobError } from '../attempt/answers.js'
import { createContext, startContext } from '../attempt/context.js'
import { describe, format } from '../attempt/inspect.js'
import { Steps } from '../attempt/steps.js'
import { hasListeners, process } from '../node/process.js'
import { compileApplication, handle, loadApplication } from './application.js'
import { runInContext } from './async-context.js'
import { finishOtherWork, runEventLoop } from './event-loop.js'
import { reportError, uncaught } from './microtasks.js'
import { unhandledRejections } from './promise.js'

const { runGc } = globalThis.__cqjs

const host = {
  ...context,
  write,
  enqueueIn,
  begin,
  finish,
  forget,
  getEnvironment,
  getDirectories,
  sleep: sleepWhenIdle,
}
const steps = new Steps(host)
const ctx = createContext(host, steps)

/**
 * The host ends the attempt without returning, so this first lets other steps and requests finish. That includes timers
 * set by a step: a finished step doesn't run again, so their work would be lost.
 */
function sleepWhenIdle(name, duration) {
  const belongsToStep = (timer) => !timer.repeats && runInContext(timer.context, steps.current) !== undefined
  finishOtherWork((timers) => steps.active().length > 0 || timers.some(belongsToStep))
  for (const error of uncaught === undefined ? unhandledRejections.values() : [uncaught.error]) {
    write('warn', format([`an error was still unhandled when the sleep \`${name}\` began:`, error]))
  }
  sleep(name, duration)
}

/** Runs the handler and all the work that it starts. Returns its result. */
function runHandler(payload) {
  let result = (handle ?? loadApplication())(payload, ctx)
  const isAsync = typeof result?.then === 'function'
  let isPending = isAsync
  if (isAsync) {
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
  if (isPending)
    throw retry("the handler's promise can never settle: no timer or request that it could wait for is pending")
  if (!isAsync) steps.checkAwaited()
  steps.checkFinished()
  return result
}

export const handler = {
  handle(job) {
    startContext(ctx, job)
    try {
      return serializeResult(runHandler(parsePayload(job.payload)))
    } catch (thrown) {
      throw toJobError(thrownAnswer(uncaught === undefined ? thrown : uncaught.error))
    }
  },
}

export const compile = (script) => buildStep(() => compileApplication(script))

export const preload = () =>
  buildStep(() => {
    loadApplication()
    runEventLoop()
    if (uncaught !== undefined) throw uncaught.error
  })

function buildStep(work) {
  try {
    work()
  } catch (error) {
    throw describe(error).toWellFormed()
  }
  runGc()
}

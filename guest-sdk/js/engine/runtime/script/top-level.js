// Runs the top-level code of the script: as much as possible while it is loaded, and the rest in the attempt.

import { interpreter } from '#native'
import { describe } from '#sdk/handler/describe.js'
import { currentContext, enterContext } from '../core/async-context.js'
import { checkpoint, runImmediates } from '../core/event-loop.js'
import { hasMicrotasks, reportError, runJobs, uncaught, unhandledRejections } from '../core/microtasks.js'
import { runningAttempt, withAttempt } from '../core/owner.js'
import { useScript } from '../core/stack.js'
import { immediates, timers } from '../core/timers.js'
import { useVariablesOfLoad } from '../node/environment.js'

/** `new`, `running`, `paused` or `finished`. */
let state = 'new'

/** Starts the module, and returns its namespace and the promise of its evaluation. */
let start

/** Continues after `import.meta.pause()`. */
let resume

/** Called with the handler when the top-level code has finished. */
let onFinished

/** The script's `handle`, once the top-level code has finished. */
export let handler

export function install(fileName, meta, startModule) {
  useScript(fileName)
  start = startModule
  const filename = `/${fileName}`
  Object.assign(meta, { url: `file://${filename}`, filename, dirname: '/' })
  Object.defineProperty(meta, 'pause', { value: pause })
}

/** Runs top-level code without a host. Returns why the script can't handle jobs, if that shows. */
export function evaluate(variables) {
  useVariablesOfLoad(variables)
  runTopLevel()
  if (state !== 'paused') checkpoint()
  while (state !== 'paused' && immediates.size > 0 && uncaught === undefined) runImmediates()

  if (uncaught !== undefined) return `its top-level code failed: ${describe(uncaught.error).toWellFormed()}`
  // Setting a timer is an effect, so each attempt waits for its own.
  if (state === 'running' && timers.length === 0) return 'its top-level code awaits a promise that can never settle'
  return undefined
}

/** Starts or continues the top-level code, and calls `callback` with the handler once it has finished. */
export function runTopLevel(callback) {
  onFinished = callback
  const previous = state
  state = 'running'
  if (previous === 'paused') {
    resume()
  } else {
    // What top-level code leaves running belongs to the first attempt.
    enterContext(withAttempt(currentContext(), runningAttempt()))
    const [namespace, evaluation] = start()
    evaluation.then(() => finish(namespace)).catch(reportError)
  }
  // As in Node, the promises of a module's top-level code come before its ticks.
  runJobs()
}

function finish({ handle }) {
  if (typeof handle !== 'function') {
    throw new TypeError('`handle` is not a function; write `export async function handle(payload, ctx)`')
  }
  state = 'finished'
  handler = handle
  onFinished?.(handle)
}

/** src/script/pause.rs inserts a call of this before the first statement that has an effect. */
function pause() {
  // Without the pause, this work would run after the statements that follow.
  if (hasMicrotasks() || immediates.size > 0 || unhandledRejections.size > 0) {
    interpreter.recordEffect('has asynchronous work pending')
  }
  state = 'paused'
  return new Promise((resolve) => (resume = resolve))
}

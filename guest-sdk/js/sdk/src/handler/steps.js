// The steps and waits of a context.

import { milliseconds } from '../values/duration.js'
import { decode } from '../values/json.js'
import { fatal, Misuse } from './answers.js'
import { strictPromise } from './strict-promise.js'

/** @import { Duration } from '../values/duration.js' */
/** @import { Workflow } from '../workflow/workflow.js' */
/** @import { Invocation } from './invocation.js' */

/** A signal didn't arrive in time. Uncaught, it is fatal, because a retry would see the same timeout. */
export class SignalTimeout extends Error {
  name = 'SignalTimeout'

  /** @param {string} signal */
  constructor(signal) {
    super(`timed out waiting for signal \`${signal}\``)
    /** The name of the signal. */
    this.signal = signal
  }

  /**
   * @param {string} text
   * @internal
   */
  answer(text) {
    return fatal(text)
  }
}

/** Each entry creates a function of a context that calls the invocation's workflow. */
export const STEP_FUNCTIONS = {
  step: strict('step', (workflow, name, work, options) => workflow.step(name, work, options, false)),
  stepOnce: strict('stepOnce', (workflow, name, work, options) => workflow.step(name, work, options, true)),
  patched: strict('patched', (workflow, id) => workflow.patch(id, false)),
  retirePatch: strict('retirePatch', (workflow, id) => workflow.patch(id, true)),
  sleep: strict('sleep', (workflow, name, duration) =>
    workflow.wait({ name, for_ms: milliseconds(duration) }, () => undefined),
  ),
  waitForSignal: strict('waitForSignal', waitForSignal),
  waitForJobs: strict('waitForJobs', waitForJobs),
}

/**
 * @param {string} method
 * @param {(workflow: Workflow, name: string, ...args: any[]) => Promise<any>} call
 * @returns {(invocation: Invocation) => (name: string, ...args: any[]) => Promise<any>}
 */
function strict(method, call) {
  return (invocation) =>
    (name, ...args) => {
      const message = () => `\`${name}\` returns a promise: write \`await ctx.${method}(…)\`, in an \`async\` function`
      return strictPromise(call(invocation.workflow, name, ...args), () => new Misuse(message()))
    }
}

/**
 * @param {Workflow} workflow
 * @param {string} name
 * @param {{ timeout?: Duration }} options
 */
function waitForSignal(workflow, name, options = {}) {
  // Ignoring a misplaced timeout would make the job wait forever.
  if (typeof options !== 'object' || options === null || Object.keys(options).some((key) => key !== 'timeout')) {
    return workflow.refuse(`the wait \`${name}\` has invalid options: write \`{ timeout: '3d' }\``)
  }
  const timeout = options.timeout === undefined ? undefined : milliseconds(options.timeout)
  return workflow.wait({ name, timeout_ms: timeout }, ({ value }) => {
    if (typeof value !== 'string') throw new SignalTimeout(name)
    return decode(value)
  })
}

/**
 * @param {Workflow} workflow
 * @param {string} name
 * @param {unknown} ids
 * @param {unknown} options
 */
function waitForJobs(workflow, name, ids, options) {
  if (options !== undefined) {
    return workflow.refuse(
      `the wait \`${name}\` takes no options: a wait for jobs has no timeout; race it with a sleep instead`,
    )
  }
  // The copy has no holes, and other work can't change it during the wait.
  const copy = Array.isArray(ids) ? [...ids] : undefined
  if (!copy?.every((id) => typeof id === 'string' && id.isWellFormed())) {
    return workflow.refuse(`the wait \`${name}\` needs an array of job ids: write \`ctx.waitForJobs(name, [id])\``)
  }
  return workflow.wait({ name, ids: copy }, ({ jobs = [] }) =>
    workflow.failedChildren.watch(
      name,
      jobs.map(({ id, status, result, error }) => ({ id, status, result: decode(result ?? 'null'), error })),
    ),
  )
}

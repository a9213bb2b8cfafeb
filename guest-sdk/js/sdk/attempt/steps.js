// The steps and waits of a context.

import { failureOf } from '../workflow/failure.js'
import { Workflow } from '../workflow/workflow.js'
import { fatal, isAnswer, Misuse, thrownAnswer, throwIfAnswer } from './answers.js'
import { describe } from './describe.js'
import { milliseconds } from './duration.js'
import { parseJson } from './json.js'
import { serializeStepValue } from './step-value.js'
import { strictPromise } from './strict-promise.js'

/** A signal didn't arrive in time. Uncaught, it is fatal, because a retry would see the same timeout. */
export class SignalTimeout extends Error {
  name = 'SignalTimeout'

  constructor(signal) {
    super(`timed out waiting for signal \`${signal}\``)
    this.signal = signal
  }

  answer(text) {
    return fatal(text)
  }
}

/** The `name` of a step's failure for each kind of answer. */
const ANSWER_NAMES = { retry: 'Retry', 'retry-after': 'RetryAfter', fatal: 'Fatal', snooze: 'Snooze' }

const DIALECT = {
  encode: serializeStepValue,
  decode: parseJson,
  classify,
  describe: (thrown) => (isAnswer(thrown) ? answerMessage(thrown) : describe(thrown)),
  misuse: (message) => new Misuse(message),
}

/** workflow/environment.js describes the arguments. */
export const createWorkflow = (host, loop) => new Workflow(host, loop, DIALECT)

/** Returns the functions of a context that call `workflow`. */
export function stepFunctions(workflow) {
  const step = (name, work, options, once) => workflow.step(name, throwingAnswers(work), options, once)
  const functions = {
    step: (name, work, options) => step(name, work, options, false),
    stepOnce: (name, work, options) => step(name, work, options, true),
    stepN: (name, index, work, options) => step(`${name}:${index}`, work, options, false),
    patched: (id) => workflow.patched(id),
    sleep: (name, duration) => workflow.wait({ name, for_ms: milliseconds(duration) }, () => undefined),
    waitForSignal: (name, options) => waitForSignal(workflow, name, options),
    waitForJobs: (name, ids, options) => waitForJobs(workflow, name, ids, options),
  }
  return Object.fromEntries(Object.entries(functions).map(([method, call]) => [method, strict(method, call)]))
}

function strict(method, call) {
  return (name, ...args) => {
    const message = () => `\`${name}\` returns a promise: write \`await ctx.${method}(…)\`, in an \`async\` function`
    return strictPromise(call(name, ...args), () => new Misuse(message()))
  }
}

/** An answer that the work returns counts as thrown. The workflow refuses work that isn't a function. */
function throwingAnswers(work) {
  if (typeof work !== 'function') return work
  return async (earlierTries) => {
    const value = await work(earlierTries)
    throwIfAnswer(value)
    return value
  }
}

function waitForSignal(workflow, name, options = {}) {
  // Ignoring a misplaced timeout would make the job wait forever.
  if (typeof options !== 'object' || options === null || Object.keys(options).some((key) => key !== 'timeout')) {
    return workflow.refuse(`the wait \`${name}\` has invalid options: write \`{ timeout: '3d' }\``)
  }
  const timeout = options.timeout === undefined ? undefined : milliseconds(options.timeout)
  return workflow.wait({ name, timeout_ms: timeout }, ({ value }) => {
    if (value === null) throw new SignalTimeout(name)
    return parseJson(value)
  })
}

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
  const finished = ({ id, status, result, error }) => ({ id, status, result: parseJson(result ?? 'null'), error })
  return workflow.wait({ name, ids: copy }, ({ jobs }) => jobs.map(finished))
}

/** A step is retried exactly when a job that throws the same value would be. */
function classify(thrown) {
  const { tag, val } = thrownAnswer(thrown)
  const failure = failureOf(isAnswer(thrown) ? { name: ANSWER_NAMES[tag], message: answerMessage(thrown) } : thrown)
  if (tag === 'fatal') return { failure, fatal: true }
  if (tag === 'retry-after') return { failure, retry_in_ms: val.afterMs }
  if (tag === 'snooze') return { failure, snooze_ms: val }
  return { failure }
}

function answerMessage({ tag, val }) {
  if (tag === 'snooze') return `snoozed for ${val} ms`
  return tag === 'retry-after' ? val.message : val
}

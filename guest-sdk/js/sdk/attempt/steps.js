// Steps: what has finished in one attempt is not repeated by the next.

import { AsyncLocalStorage } from 'node:async_hooks'
import { checkReturned, fatal, retry } from './answers.js'
import { milliseconds } from './duration.js'
import { parseJson } from './json.js'
import { serializeStepValue } from './step-value.js'
import { strictPromise } from './strict-promise.js'

/** A step that could not begin or be stored. `kind` is that of `step-error` in wit/handler.wit, or `interrupted`. */
export class StepError extends Error {
  name = 'StepError'

  constructor(kind, message, options) {
    super(message, options)
    this.kind = kind
  }

  answer(text) {
    return this.kind === 'lease-lost' ? retry(text) : fatal(text)
  }
}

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

/** The promise of a sleep or a wait, and those chained to it. */
export class WaitPromise extends Promise {}

/** The steps of one attempt. `host` has the functions of the interface `steps` in wit/handler.wit. */
export class Steps {
  #host
  /** The step whose callback started the running code, as `{ name, parent, isBlocked, isStored }`. */
  #current = new AsyncLocalStorage()
  #running = new Set()
  /** For each promise that hasn't been awaited, a function that creates the error to report. */
  #unawaited = new Set()

  /** The functions that a context offers. */
  functions = {
    step: (name, work) => this.#start(name, work, true),
    stepOnce: (name, work) => this.#start(name, work, false),
    stepN: (name, index, work) => this.#start(`${name}:${index}`, work, true),
    forgetStep: (name) => void call(name, () => this.#host.forget(name)),
    sleep: (name, duration) => this.#sleep(name, duration),
    waitForSignal: (name, options) => this.#wait(name, 'waitForSignal', () => this.#signal(name, options)),
    waitForJobs: (name, ids, options) => this.#wait(name, 'waitForJobs', () => this.#jobs(name, ids, options)),
  }

  constructor(host) {
    this.#host = host
  }

  /** The name of the step that owns a job enqueued now, or null for the attempt. Throws if that is unclear. */
  owner() {
    const step = this.#current.getStore()
    if (this.#running.has(step)) return step.name
    if (step !== undefined) {
      throw invalid(step.name, 'enqueued a job after it had ended; await everything that the step starts')
    }
    const [running] = this.#running
    if (running === undefined) return null
    // An event listener runs in the context of its emitter, so this may well be the step's own code.
    throw invalid(
      running.name,
      "was running while a job was enqueued outside it; enqueue it before or after the step, or wrap the step's " +
        'callback in `AsyncResource.bind`',
    )
  }

  /** The step that started the running code, if any. */
  current = () => this.#current.getStore()

  /** The running steps, except those that are blocked by a sleep or a wait. */
  active() {
    return [...this.#running].filter(({ isBlocked }) => !isBlocked)
  }

  /** Throws if a step is still running, or was never awaited: its promise may have been mistaken for its value. */
  checkSettled() {
    if (this.#unawaited.size > 0) throw [...this.#unawaited][0]()
    if (this.#running.size > 0) throw retry(`step \`${[...this.#running][0].name}\` never finished`)
  }

  /**
   * What to fail with when the running code has an uncaught `error`. If a step that is already stored started that
   * code, a retry would skip it and complete, so the error becomes fatal.
   */
  blame(error) {
    let step = this.current()
    while (step !== undefined && !step.isStored) step = step.parent
    return step === undefined ? error : endedEarly(step.name, error)
  }

  #start(name, work, mayRepeat) {
    const step = { name, parent: this.current(), isBlocked: false, isStored: false }
    const promise = this.#current.run(step, () => this.#run(step, work, mayRepeat))
    return this.#mustAwait(promise, name, 'step')
  }

  #mustAwait(promise, name, method) {
    const misuse = () =>
      invalid(name, `returns a promise: write \`await ctx.${method}(…)\`, in an \`async\` function`)
    this.#unawaited.add(misuse)
    return strictPromise(promise, misuse, () => this.#unawaited.delete(misuse))
  }

  async #run(step, work, mayRepeat) {
    const { name } = step
    if (typeof work !== 'function') throw invalid(name, 'needs a function: write `ctx.step(name, () => …)`')
    const { value, interrupted } = call(name, () => this.#host.begin(name))
    if (value !== null) return parseJson(new TextDecoder().decode(value))
    if (interrupted > 0 && !mayRepeat) throw wasInterrupted(name)
    this.#running.add(step)
    try {
      const result = work(interrupted)
      const json = serialize(name, typeof result?.then === 'function' ? await result : result)
      call(name, () => this.#host.finish(name, new TextEncoder().encode(json)))
      step.isStored = true
      // The first attempt sees the same value as later ones, which parse it.
      return parseJson(json)
    } finally {
      this.#running.delete(step)
    }
  }

  #sleep(name, duration) {
    const durationMs = BigInt(milliseconds(duration))
    this.#block(name, () => this.#host.sleep(name, durationMs))
    return WaitPromise.resolve()
  }

  /** Returns the outcome of a wait as a settled promise. Other errors, such as a malformed duration, are thrown. */
  #wait(name, method, outcome) {
    let promise
    try {
      promise = WaitPromise.resolve(outcome())
    } catch (error) {
      if (!(error instanceof StepError || error instanceof SignalTimeout)) throw error
      promise = WaitPromise.reject(error)
    }
    return this.#mustAwait(promise, name, method)
  }

  #signal(name, options = {}) {
    // Ignoring a misplaced timeout would make the job wait forever.
    if (typeof options !== 'object' || options === null || Object.keys(options).some((key) => key !== 'timeout')) {
      throw invalid(name, "has invalid options: write `ctx.waitForSignal(name, { timeout: '3d' })`")
    }
    const timeoutMs = options.timeout === undefined ? null : BigInt(milliseconds(options.timeout))
    const json = this.#block(name, () => this.#host.waitForSignal(name, timeoutMs))
    if (json === null) throw new SignalTimeout(name)
    return parseJson(json)
  }

  #jobs(name, ids, options) {
    if (options !== undefined) {
      throw invalid(
        name,
        'takes no options: a wait for jobs has no timeout; give the jobs a `timeout` and a `start_within` instead',
      )
    }
    // The copy has no holes, and other work can't change it during the wait.
    const copy = Array.isArray(ids) ? [...ids] : undefined
    if (!copy?.every((id) => typeof id === 'string' && id.isWellFormed())) {
      throw invalid(name, 'needs an array of job ids: write `ctx.waitForJobs(name, [id])`')
    }
    const jobs = this.#block(name, () => this.#host.waitForJobs(name, copy))
    return jobs.map(({ id, status, result, error }) => ({ id, status, result: parseJson(result ?? 'null'), error }))
  }

  // Sleeps and waits block instead of returning a pending promise, so that a missing `await` can't skip them.
  #block(name, hostCall) {
    this.#markBlocked(true)
    try {
      return call(name, hostCall)
    } finally {
      this.#markBlocked(false)
    }
  }

  #markBlocked(isBlocked) {
    for (let step = this.current(); step !== undefined; step = step.parent) step.isBlocked = isBlocked
  }
}

const invalid = (name, why) => new StepError('invalid', `step \`${name}\` ${why}`)

const wasInterrupted = (name) =>
  new StepError(
    'interrupted',
    `step \`${name}\` was interrupted in an earlier attempt, may have had its effects, and must not be repeated; ` +
      `if it had none, \`jobq retry ID --from ${name}\` runs it again`,
  )

const endedEarly = (name, cause) =>
  new StepError(
    'invalid',
    `step \`${name}\` was stored before work that it had started failed; await everything that the step starts, and ` +
      `run it again with \`jobq retry ID --from ${name}\``,
    { cause },
  )

/** A value that can't be stored is fatal, because each retry would repeat the step's effects and fail again. */
function serialize(name, value) {
  checkReturned(value, `step \`${name}\``)
  try {
    return serializeStepValue(value)
  } catch (error) {
    throw invalid(name, `has run, but its value cannot be stored as JSON: ${error.message}`)
  }
}

/** Calls the host, and turns its `step-error` into a StepError. */
function call(name, hostCall) {
  if (typeof name !== 'string' || !name.isWellFormed()) {
    throw new StepError('invalid', `the name of a step is not a well-formed string: ${String(name)}`)
  }
  try {
    return hostCall()
  } catch (error) {
    const { tag, val } = error.payload ?? {}
    if (tag === undefined) throw error
    const why = {
      'too-large': `would store more than ${val} bytes`,
      'too-many': `exceeds the limit: a job has at most ${val} steps`,
      duplicate: 'was used twice in this attempt; give each its own name, in a loop with stepN',
      'lease-lost': 'was not stored, because this attempt no longer owns its job',
      invalid: `was refused: ${val}`,
    }[tag]
    throw new StepError(tag, `step \`${name}\` ${why}`)
  }
}

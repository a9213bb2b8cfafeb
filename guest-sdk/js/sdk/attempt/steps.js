// Steps: what has finished in one attempt is not repeated by the next.

import { AsyncLocalStorage } from 'node:async_hooks'
import { checkReturned, fatal, retry } from './answers.js'
import { milliseconds } from './duration.js'
import { Failures, notCaughtAgain } from './failures.js'
import { HttpError } from './http-error.js'
import { parseJson } from './json.js'
import { Scheduler } from './scheduler.js'
import { serializeStepValue } from './step-value.js'
import { strictPromise } from './strict-promise.js'

/** A step that could not begin or be stored. `kind` is that of `step-error` in wit/handler.wit, or `interrupted`. */
export class StepError extends Error {
  name = 'StepError'

  constructor(kind, message, options) {
    super(message, options)
    // An enumerable field would be printed after the message.
    Object.defineProperty(this, 'kind', { value: kind })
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

/** The errors that decide how an attempt ends. */
const KNOWN_ERRORS = [HttpError, SignalTimeout, StepError]

/** The steps of one attempt. */
export class Steps {
  #host
  #loop
  #scheduler
  #failures = new Failures()
  /** The step whose callback started the running code, as `{ name, parent, isNested, waits, isStored }`. */
  #current = new AsyncLocalStorage()
  /** The steps whose callback is running. */
  #running = new Set()
  /** The promise of each step that has begun, and whose outcome isn't stored yet. */
  #begun = new Map()
  #names = new Set()
  /** For each promise that hasn't been awaited, `{ misuse, promise }`. `promise` is a weak reference, for a wait. */
  #unawaited = new Set()
  /** The names of the waits that aren't over. */
  #waits = new Set()
  /** `running`, `failed`, `returned`, or `raced` if the handler has returned and left the losers of a race behind. */
  #state = 'running'
  /** Ends the attempt even if the handler catches it, because a wait would be skipped. */
  #fatal

  /** The functions that a context offers. */
  functions = {
    step: (name, work) => this.#start(name, work, true),
    stepOnce: (name, work) => this.#start(name, work, false),
    stepN: (name, index, work) => this.#start(`${name}:${index}`, work, true),
    forgetStep: (name) => this.#forget(name),
    sleep: (name, duration) => this.#wait('sleep', { name, for_ms: milliseconds(duration) }, () => undefined),
    waitForSignal: (name, options) => this.#signal(name, options),
    waitForJobs: (name, ids, options) => this.#jobs(name, ids, options),
  }

  /**
   * @param host the functions of the interface `steps` in wit/handler.wit, with `first` for both ways to wait
   * @param loop the event loop: `collectGarbage`, and the scheduler's `isBusy`, `watchTimers`, `nextTask` and `delay`
   */
  constructor(host, loop) {
    this.#host = host
    this.#loop = loop
    const history = () => call('history', () => host.history())
    this.#scheduler = new Scheduler({
      ...loop,
      blindMs: 0,
      isBusy: () => this.#hasActiveStep() || loop.isBusy(),
      hasHistory: () => history().length > 0,
      history,
      fail: (message) => (this.#fatal ??= new Error(message)),
      first: (waits, suspends) => this.#first(waits, suspends),
    })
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

  /** Like `Scheduler.addTimer`. Returns undefined for a timer that a step sets, or that follows the handler's end. */
  addTimer(timer) {
    if (this.#state === 'running' && this.current() === undefined) return this.#scheduler.addTimer(timer)
    return undefined
  }

  /** Throws if the handler has thrown away the promise of a wait, and so would carry on without waiting. */
  checkNoWaitIsSkipped() {
    const waits = [...this.#unawaited].filter(({ promise }) => promise !== undefined)
    if (waits.length > 0) this.#loop.collectGarbage()
    const skipped = waits.find(({ promise }) => promise.deref() === undefined)
    if (skipped !== undefined) this.#fatal ??= skipped.misuse()
    if (this.#fatal !== undefined) throw this.#fatal
  }

  /** Called when the handler has returned. Drops the waits that have lost a race, and returns such timers. */
  returned() {
    this.#scheduler.checkNoStepIsMissed()
    const strays = this.#scheduler.strays()
    const wait = strays.find((name) => this.#waits.has(name))
    if (wait !== undefined) this.#fatal ??= [...this.#unawaited][0]?.misuse() ?? leftBehind(wait)
    this.#state = strays.length === 0 && this.#scheduler.hasUnsettled() ? 'raced' : 'returned'
    return this.#scheduler.dropWaits()
  }

  /** Whether the running code is a branch that has lost a race, and has outlived the handler. */
  isInLoser() {
    return this.#state === 'raced' && this.current() === undefined
  }

  /** Whether a step has yet to begin or to end. */
  hasUnsettled() {
    return this.#scheduler.hasUnsettled()
  }

  /** Throws if a step is still running, or was never awaited: its promise may have been mistaken for its value. */
  checkSettled() {
    if (this.#unawaited.size > 0) throw [...this.#unawaited][0].misuse()
    this.#refuseOtherPath(this.#failures.handledDifferently())
    if (this.#fatal !== undefined) throw this.#fatal
    if (this.#running.size > 0) throw retry(`step \`${[...this.#running][0].name}\` never finished`)
  }

  /** Called when the handler has thrown. Begins nothing more, and resolves when the running steps have ended. */
  async close() {
    this.#state = 'failed'
    this.#scheduler.close()
    const before = this.#failures.names()
    // A step that waits can't end any more.
    const ending = () => [...this.#begun].filter(([step]) => step.waits === 0).map(([, promise]) => promise)
    while (ending().length > 0) await Promise.allSettled(ending())
    // The handler never saw these failures, whichever nested steps began after them.
    for (const name of this.#failures.names().slice(before.length)) call(name, () => this.#host.retry(name))
  }

  /**
   * What to fail with when the attempt ends with `error`. If that is the failure of a step, the step runs again in the
   * next attempt.
   */
  fail(error) {
    this.#scheduler.checkNoStepIsMissed()
    if (this.#fatal !== undefined) return this.#fatal
    const steps = this.#failures.behind(error)
    const diverged = steps.find((step) => this.#failures.wasLeftDifferently(step))
    if (diverged !== undefined) return new StepError('invalid', notCaughtAgain(diverged), { cause: error })
    for (const { name } of steps) call(name, () => this.#host.retry(name))
    return error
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

  /** Throws if a replayed failure has led the handler elsewhere. It could then do a second thing in place of that step. */
  #refuseOtherPath(step) {
    if (step !== undefined) throw (this.#fatal ??= new StepError('invalid', notCaughtAgain(step)))
  }

  /** Whether a step is running and isn't waiting. */
  #hasActiveStep() {
    return [...this.#running].some(({ waits }) => waits === 0)
  }

  #start(name, work, mayRepeat) {
    const parent = this.current()
    const step = { name, parent, isNested: this.#running.has(parent), waits: 0, isStored: false }
    const promise = this.#current.run(step, () => this.#run(step, work, mayRepeat))
    return this.#mustAwait(promise, name, 'step')
  }

  #mustAwait(promise, name, method) {
    const misuse = () =>
      invalid(name, `returns a promise: write \`await ctx.${method}(…)\`, in an \`async\` function`)
    const entry = { misuse }
    const strict = strictPromise(promise, misuse, () => this.#unawaited.delete(entry))
    if (method !== 'step') entry.promise = new WeakRef(strict)
    this.#unawaited.add(entry)
    return strict
  }

  #reserve(name) {
    if (this.#fatal !== undefined) throw this.#fatal
    checkName(name)
    if (this.#names.has(name)) throw refusal(name, { tag: 'duplicate' })
    this.#names.add(name)
    this.#failures.reach(name)
  }

  #forget(name) {
    checkName(name)
    call(name, () => this.#host.forget(name))
    this.#names.delete(name)
  }

  async #run(step, work, mayRepeat) {
    const { name, isNested } = step
    if (typeof work !== 'function') throw invalid(name, 'needs a function: write `ctx.step(name, () => …)`')
    this.#reserve(name)
    const start = () => {
      this.checkNoWaitIsSkipped()
      const started = call(name, () => this.#host.start(name))
      const willRun = started.interrupted !== undefined
      if (willRun && !isNested) this.#refuseOtherPath(this.#failures.replacedBy(name, started.interrupted))
      this.#failures.moveOn()
      return started
    }
    // A nested step has no turn, because a replay of the outer step never reaches it.
    const { value, failure, interrupted } = isNested ? start() : await this.#scheduler.begin(name, start)
    if (interrupted === undefined) {
      this.#scheduler.drop(name)
      if (failure !== undefined) throw this.#replay(step, failure)
      return parseJson(new TextDecoder().decode(value))
    }

    const begun = this.#perform(step, () => {
      if (interrupted > 0 && !mayRepeat) throw wasInterrupted(name)
      return work(interrupted)
    })
    this.#begun.set(step, begun)
    try {
      // The first attempt sees the same value as later ones, which parse it.
      return parseJson(await begun)
    } finally {
      this.#begun.delete(step)
    }
  }

  #replay({ name, isNested }, failure) {
    const error = this.#failures.replay(name, failure, isNested)
    // This gives the error its class, and with that its `answer`.
    KNOWN_ERRORS.some((type) => error instanceof type)
    return error
  }

  /** Runs the work of a step, and stores its outcome. Resolves to the value as JSON. */
  async #perform(step, work) {
    const { name, isNested } = step
    const end = (outcome) => {
      const request = () => call(name, () => this.#host.end(name, outcome(), !isNested))
      return isNested ? request() : this.#scheduler.end(name, request)
    }
    this.#running.add(step)
    try {
      const result = work()
      const json = serialize(name, typeof result?.then === 'function' ? await result : result)
      this.#running.delete(step)
      await end(() => ({ value: new TextEncoder().encode(json) }))
      step.isStored = true
      this.#failures.moveOn()
      return json
    } catch (error) {
      this.#running.delete(step)
      await end(() => this.#failures.add(name, error, isNested))
      throw error
    }
  }

  #signal(name, options = {}) {
    // Ignoring a misplaced timeout would make the job wait forever.
    if (typeof options !== 'object' || options === null || Object.keys(options).some((key) => key !== 'timeout')) {
      return this.#refuse(invalid(name, "has invalid options: write `ctx.waitForSignal(name, { timeout: '3d' })`"))
    }
    const timeout = options.timeout === undefined ? undefined : milliseconds(options.timeout)
    return this.#wait('waitForSignal', { name, timeout_ms: timeout }, ({ value }) => {
      if (value === null) throw new SignalTimeout(name)
      return parseJson(value)
    })
  }

  #jobs(name, ids, options) {
    if (options !== undefined) {
      return this.#refuse(invalid(name, 'takes no options: a wait for jobs has no timeout; race it with a sleep instead'))
    }
    // The copy has no holes, and other work can't change it during the wait.
    const copy = Array.isArray(ids) ? [...ids] : undefined
    if (!copy?.every((id) => typeof id === 'string' && id.isWellFormed())) {
      return this.#refuse(invalid(name, 'needs an array of job ids: write `ctx.waitForJobs(name, [id])`'))
    }
    const finished = ({ id, status, result, error }) => ({ id, status, result: parseJson(result ?? 'null'), error })
    return this.#wait('waitForJobs', { name, ids: copy }, ({ jobs }) => jobs.map(finished))
  }

  #wait(method, wait, read) {
    try {
      this.#reserve(wait.name)
    } catch (error) {
      return this.#refuse(error)
    }
    if (this.#state === 'running') return this.#mustAwait(this.#outcome(wait).then(read), wait.name, method)
    if (this.#state === 'returned') this.#fatal ??= leftBehind(wait.name)
    return new Promise(() => {})
  }

  async #outcome(wait) {
    const steps = []
    for (let step = this.current(); step !== undefined; step = step.parent) steps.push(step)
    for (const step of steps) step.waits++
    this.#waits.add(wait.name)
    try {
      return await this.#scheduler.wait(wait)
    } finally {
      this.#waits.delete(wait.name)
      this.#failures.moveOn()
      for (const step of steps) step.waits--
    }
  }

  #refuse(error) {
    this.#fatal ??= error
    return Promise.reject(error)
  }

  #first(waits, suspends) {
    try {
      if (suspends) {
        this.checkNoWaitIsSkipped()
        this.#refuseOtherPath(this.#failures.handledDifferently())
      }
      return call(waits.map(({ name }) => name).slice(0, 3).join('`, `'), () => this.#host.first(waits, suspends))
    } catch (error) {
      this.#fatal ??= error
      throw error
    }
  }
}

const invalid = (name, why) => new StepError('invalid', `step \`${name}\` ${why}`)

const leftBehind = (name) =>
  invalid(name, "wasn't over when the handler returned; await everything that the handler starts")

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

function checkName(name) {
  if (typeof name !== 'string' || !name.isWellFormed()) {
    throw new StepError('invalid', `the name of a step is not a well-formed string: ${String(name)}`)
  }
}

/** Calls the host, and turns its `step-error` into a StepError. */
function call(name, hostCall) {
  try {
    return hostCall()
  } catch (error) {
    throw error?.payload?.tag === undefined ? error : refusal(name, error.payload)
  }
}

function refusal(name, { tag, val }) {
  const why = {
    'too-large': `would store more than ${val} bytes`,
    'too-many': `exceeds the limit: a job has at most ${val} steps`,
    duplicate: 'was used twice in this attempt; give each its own name, in a loop with stepN',
    'lease-lost': 'was not stored, because this attempt no longer owns its job',
    invalid: `was refused: ${val}`,
  }[tag]
  return new StepError(tag, `step \`${name}\` ${why}`)
}

import { AsyncLocalStorage } from 'node:async_hooks'
import { once } from 'node:events'
import { setImmediate } from 'node:timers/promises'

import { ApiError, DatabaseLocked, LeaseLost } from '../errors.js'
import { decode, encode, jsonArray } from '../json.js'
import { unwatched } from './activity.js'
import { Failures, notCaughtAgain } from './failures.js'
import { collectGarbage } from './garbage.js'
import { Fatal, Retry, Snooze } from './outcomes.js'
import { rejectionsReported } from './rejections.js'
import { Scheduler } from './scheduler.js'
import { watchedPromise } from './watched-promise.js'

/** @import { Attempt } from './attempt.js' */
/** @import { FollowUp } from './follow-up.js' */
/** @import { Wait as Request } from './scheduler.js' */
/** @import { Timer } from './timers.js' */
/** @import { Wait } from './waits.js' */

/** How long work that can't be seen, such as a query, is given to reach a stored step, in milliseconds. */
const BLIND_MS = 1000

/** The errors that decide how an attempt ends. */
const KNOWN_ERRORS = [Fatal, Retry, Snooze]

/**
 * A step whose work this attempt has begun.
 * @typedef {object} Work
 * @property {Steps} owner
 * @property {string} name
 * @property {FollowUp[]} jobs
 * @property {Work | undefined} parent the step whose work has started this one
 * @property {boolean} isStored whether its value is stored, or is about to be
 * @property {unknown[]} rejections those that nothing handled while its work was running
 */

/** The step whose work has started the running code. @type {AsyncLocalStorage<Work>} */
const currentStep = new AsyncLocalStorage()

/** The steps, waits and follow-up jobs of one attempt. */
export class Steps {
  #attempt
  /** @type {Set<string>} */
  #used = new Set()
  /** The steps whose work is running. @type {Set<string>} */
  #working = new Set()
  /** The steps that haven't settled. @type {Map<Promise<unknown>, { name: string, hasBegun: boolean, isAwaited: boolean }>} */
  #pending = new Map()
  /** The promise of each wait that isn't over. @type {Map<string, Promise<unknown>>} */
  #waits = new Map()
  /** What the handler got for each wait that it hasn't awaited. @type {Map<string, WeakRef<object>>} */
  #unawaited = new Map()
  /** The waits of `#unawaited` whose promise the handler is known to have kept. @type {Set<string>} */
  #kept = new Set()
  #failures = new Failures()
  #scheduler
  /** The ids of the follow-up jobs that haven't been added. @type {Set<string>} */
  #uncommitted = new Set()
  /**
   * `raced` if the handler has returned and left the losers of a race behind.
   * @type {'running' | 'raced' | 'ended' | 'failed'}
   */
  #state = 'running'
  /** The jobs to add when the attempt completes. @type {FollowUp[]} */
  followUps = []
  /**
   * Ends the attempt even if the handler catches it, because a step would be repeated, or a step or a wait skipped.
   * @type {Fatal | Retry | undefined}
   */
  fatal
  /**
   * Set if a step or wait gave up on SQLite's write lock. It fails the attempt even if the handler catches it, because
   * the job would otherwise skip a wait, or complete without the step's follow-up jobs.
   * @type {DatabaseLocked | undefined}
   */
  locked

  /** @param {Attempt} attempt */
  constructor(attempt) {
    this.#attempt = attempt
    this.#scheduler = new Scheduler({
      hasHistory: () => attempt.hasSteps,
      history: () => this.#history(),
      fail: (message) => this.#failReplay(message),
      first: (waits, suspends) => this.#first(waits, suspends),
      isBusy: () => this.#isBusy(),
      watchTimers: (maxMs) => attempt.activity.watchTimers(Math.min(maxMs, (attempt.deadline - performance.now()) / 2)),
      blindMs: BLIND_MS,
      nextTask: () => unwatched(() => setImmediate()),
      delay(ms, callback) {
        const timer = unwatched(() => setTimeout(callback, ms))
        return () => clearTimeout(timer)
      },
    })
  }

  /**
   * @param {string} name
   * @param {(interrupted: number) => unknown} work
   * @returns {Promise<any>}
   */
  run(name, work) {
    const isNested = this.#enclosingStep() !== undefined
    const error = this.locked ?? this.fatal ?? this.#reserve(name, isNested)
    if (error) return Promise.reject(error)
    const state = { name, hasBegun: false, isAwaited: false }
    /** @type {Promise<unknown>} */
    const step = unwatched(() => this.#run(name, work, isNested, state).finally(() => this.#pending.delete(step)))
    this.#pending.set(step, state)
    return watchedPromise(step, () => (state.isAwaited = true))
  }

  /**
   * Returns the outcome of a wait, or throws the reason of the attempt's signal if the job is suspended.
   * @param {Wait} wait
   * @returns {Promise<any>}
   */
  wait({ name, fields, outcome }) {
    if (this.locked) return Promise.reject(this.locked)
    if (this.#attempt.cancelled) return Promise.reject(this.#attempt.signal.reason)
    // Another branch has ended the handler, and this one is dropped.
    if (this.#state === 'raced' || this.#state === 'failed') return new Promise(() => {})
    const step = this.#enclosingStep()
    const error = step
      ? new Fatal(`the wait \`${name}\` is inside step \`${step.name}\`, which would run again; move it out`)
      : (this.fatal ?? this.#reserve(name, false))
    if (error) return this.refuse(error)

    const response = unwatched(() => this.#scheduler.wait({ name, ...fields })).finally(() => this.#waits.delete(name))
    const promise = response.then((first) => {
      this.#failures.moveOn()
      return outcome(first)
    })
    this.#waits.set(name, promise)
    const watched = watchedPromise(promise, () => this.#unawaited.delete(name))
    this.#unawaited.set(name, new WeakRef(watched))
    return watched
  }

  /**
   * Like `Scheduler.addTimer`, unless the handler has ended.
   * @param {Timer} timer
   */
  addTimer(timer) {
    if (this.#state !== 'running') return undefined
    const expire = unwatched(() => this.#scheduler.addTimer(timer))
    return () => unwatched(expire)
  }

  /** Called when the attempt is over, whatever the handler does. */
  abort() {
    if (this.#waits.size + this.#pending.size > 0) this.#attempt.activity.ignoreRejections()
    this.#silencePending()
    this.#scheduler.abort(this.#attempt.signal.reason)
  }

  /** The handler may never get to await these, and an unhandled rejection would end the process. */
  #silencePending() {
    for (const promise of [...this.#waits.values(), ...this.#pending.keys()]) promise.catch(() => {})
  }

  /**
   * Rejects a wait, and fails the attempt even if the handler catches the error.
   * @param {Fatal | Retry} error
   */
  refuse(error) {
    return Promise.reject((this.fatal ??= error))
  }

  /**
   * Called in the context of a promise whose rejection nothing handles. Fails the running steps that have led to it,
   * and the job if a replay would skip one of those steps.
   * @param {unknown} reason
   * @returns {boolean} whether that has failed anything
   */
  blame(reason) {
    const running = this.#currentSteps().filter(({ name }) => this.#working.has(name))
    for (const step of running) step.rejections.push(reason)
    const stored = this.currentStoredStep()
    if (stored !== undefined) this.fatal ??= failedLate(stored, reason)
    return stored !== undefined || running.length > 0
  }

  /** The name of the outermost stored step that has started the running code. A replay never reaches the others. */
  currentStoredStep() {
    return this.#currentSteps().find(({ isStored }) => isStored)?.name
  }

  /** The step that has started the running code and the steps around it, the outermost first. They may have ended. */
  #currentSteps() {
    const steps = []
    for (let step = currentStep.getStore(); step?.owner === this; step = step.parent) steps.unshift(step)
    return steps
  }

  /** The running step whose work made the current call, if any. */
  #enclosingStep() {
    const step = currentStep.getStore()
    return step?.owner === this && this.#working.has(step.name) ? step : undefined
  }

  /**
   * Marks a name as used, or returns why the step can't start.
   * @param {string} name
   * @param {boolean} isNested
   */
  #reserve(name, isNested) {
    const hasEnded = this.#state === 'ended' || this.#state === 'failed'
    if (this.#attempt.hasReturned || (hasEnded && !isNested)) return startedTooLate(name)
    if (this.#used.has(name)) {
      return new Fatal(`duplicate step: \`${name}\` was used twice in this attempt; give each step its own name`)
    }
    this.#used.add(name)
    this.#failures.reach(name)
  }

  /** A handler that hasn't awaited any of its waits is busy with something else, even if that can't be seen. */
  #isBusy() {
    const isUnawaited = (/** @type {string} */ name) => this.#unawaited.has(name)
    const awaitsNothing = this.#waits.size > 0 && [...this.#waits.keys()].every(isUnawaited)
    return this.#working.size > 0 || awaitsNothing || this.#attempt.activity.isBusy()
  }

  /** Throws if the handler has thrown away the promise of a wait, and so would carry on without waiting. */
  #checkNoWaitIsSkipped() {
    const unchecked = [...this.#unawaited].filter(([name]) => !this.#kept.has(name))
    if (unchecked.length > 0) collectGarbage()
    for (const [name, promise] of unchecked) {
      if (promise.deref() === undefined) this.fatal ??= new Fatal(`the wait \`${name}\` isn't awaited; write \`await\``)
      this.#kept.add(name)
    }
    if (this.fatal) throw this.fatal
  }

  /**
   * Throws if a replayed failure has led the handler elsewhere. It could then do a second thing in place of that step.
   * @param {{ name: string, caughtBy?: string } | undefined} step
   */
  #refuseOtherPath(step) {
    if (step !== undefined) throw (this.fatal ??= new Fatal(notCaughtAgain(step)))
  }

  /** @param {string} message */
  #failReplay(message) {
    this.#silencePending()
    return (this.fatal ??= new Retry(message))
  }

  /** If this throws, the scheduler begins nothing more, so later steps and waits have to be refused. */
  async #history() {
    try {
      return (await this.#request('history', 'history', '')).names
    } catch (error) {
      if (error instanceof LeaseLost) this.#attempt.cancel('lost')
      if (this.#attempt.cancelled || this.locked) throw error
      throw (this.fatal ??= new Fatal(`the job's steps can't be read: ${/** @type {Error} */ (error).message}`))
    }
  }

  /**
   * @param {Request[]} waits
   * @param {boolean} suspends
   */
  async #first(waits, suspends) {
    try {
      if (this.locked) throw this.locked
      for (const wait of waits) this.#checkCommitted(wait)
      if (suspends) {
        this.#refuseOtherPath(this.#failures.handledDifferently())
        await this.#attempt.flushAll()
        if (this.fatal) throw this.fatal
      }
      const fields = JSON.stringify({ waits, poll: !suspends }).slice(1, -1)
      const response = await this.#attempt.request('step/wait-for-first', fields)
      if (!response.suspended) return { index: response.index ?? undefined, outcome: response, pollInMs: response.poll_in_ms }
      this.#attempt.cancel('suspended')
    } catch (error) {
      this.#silencePending()
      const names = waits.slice(0, 3).map(({ name }) => name).join('`, `')
      if (error instanceof DatabaseLocked) throw this.#giveUpOnLock(names)
      if (error instanceof LeaseLost) this.#attempt.cancel('lost')
      if (!this.#attempt.cancelled) {
        throw (this.fatal ??= new Fatal(`the wait \`${names}\` was refused: ${/** @type {Error} */ (error).message}`))
      }
    }
    throw this.#attempt.signal.reason
  }

  /** @param {Request} wait */
  #checkCommitted({ name, ids }) {
    const uncommitted = ids?.find((id) => this.#uncommitted.has(id))
    if (uncommitted === undefined) return
    throw (this.fatal ??= new Fatal(
      `\`${name}\` can't wait for job ${uncommitted}, which isn't committed yet; ` +
        'enqueue it inside a step, and wait for it after that step has finished',
    ))
  }

  /**
   * @param {string} name
   * @param {(interrupted: number) => unknown} work
   * @param {boolean} isNested
   * @param {{ hasBegun: boolean }} state
   */
  async #run(name, work, isNested, state) {
    const begin = async () => {
      this.#checkNoWaitIsSkipped()
      if (this.locked) throw this.locked
      state.hasBegun = true
      const begun = await this.#request('begin', name, `"name":${JSON.stringify(name)}`)
      const willRun = begun.value === null && begun.failure === null
      if (willRun && !isNested) this.#refuseOtherPath(this.#failures.replacedBy(name, begun.interrupted))
      this.#failures.moveOn()
      return begun
    }
    this.#attempt.signal.throwIfAborted()
    // A nested step has no turn, because a replay of the outer step never reaches it.
    const { value, failure, interrupted } = await (isNested ? begin() : this.#scheduler.begin(name, begin))
    if (value !== null || failure !== null) {
      this.#scheduler.drop(name)
      if (value !== null) return decode(value)
      const stored = { message: failure.error, details: failure.details, caughtBy: failure.caught_by }
      const error = this.#failures.replay(name, stored, isNested)
      // This gives the error its class.
      KNOWN_ERRORS.some((type) => error instanceof type)
      throw error
    }

    this.#attempt.signal.throwIfAborted()
    /** @type {Work} */
    const step = { owner: this, name, jobs: [], parent: currentStep.getStore(), isStored: false, rejections: [] }
    /** @param {() => Promise<any>} request */
    const end = (request) => {
      this.#working.delete(name)
      this.#failures.moveOn()
      return isNested ? request() : this.#scheduler.end(name, request)
    }
    this.#working.add(name)
    let result
    try {
      result = await currentStep.run(step, work, interrupted)
      await rejectionsReported()
      if (step.rejections.length > 0) throw step.rejections[0]
    } catch (error) {
      await end(() => this.#storeFailure(name, error, isNested))
      throw error
    }
    step.isStored = true
    return decode(await end(() => this.#store(step, result, isNested)))
  }

  /**
   * @param {string} name
   * @param {unknown} error
   * @param {boolean} isNested
   */
  async #storeFailure(name, error, isNested) {
    // The error may only say that the attempt is over.
    if (this.#attempt.cancelled || this.locked) return
    const { message, details } = this.#failures.add(name, error, isNested)
    const fields = JSON.stringify({ name, error: message, details, ordered: !isNested }).slice(1, -1)
    await this.#request('fail', name, fields)
  }

  /**
   * @param {string} action the path below `/v1/work/step`
   * @param {string} name of the step
   * @param {string} fields
   */
  async #request(action, name, fields) {
    try {
      return await this.#attempt.request(`step/${action}`, fields)
    } catch (error) {
      throw error instanceof DatabaseLocked ? this.#giveUpOnLock(name) : error
    }
  }

  /**
   * @param {{ name: string, jobs: FollowUp[] }} step
   * @param {unknown} value
   * @param {boolean} isNested
   */
  async #store({ name, jobs }, value, isNested) {
    /** @param {any} error */
    const unstorable = (error) =>
      (this.fatal ??= new Fatal(`step \`${name}\` has run, but its value can't be stored: ${error?.message}`))
    let json
    try {
      json = encode(value, 'value')
    } catch (error) {
      throw unstorable(error)
    }
    const fields = `"name":${JSON.stringify(name)},"value":${json},"enqueue":${jsonArray(jobs)},"ordered":${!isNested}`
    await this.#attempt.request('step/finish', fields).catch((error) => {
      // The value isn't stored later either, because the step's writes may be in the transaction that holds the lock,
      // which this error rolls back.
      if (error instanceof DatabaseLocked) throw this.#giveUpOnLock(name)
      throw error instanceof ApiError && !(error instanceof LeaseLost) ? unstorable(error) : error
    })
    for (const { id } of jobs) this.#uncommitted.delete(id)
    return json
  }

  /** @param {string} name of the step or wait */
  #giveUpOnLock(name) {
    this.locked ??= new DatabaseLocked(503, {
      code: 'database_locked',
      detail: `step \`${name}\` can't be recorded: a connection, possibly the handler's own, holds SQLite's write lock`,
      hint: "commit or roll back before a step, sleep or wait, and before a step's function returns",
    })
    return this.locked
  }

  /** @param {FollowUp} job */
  enqueue(job) {
    const step = currentStep.getStore()
    const [working] = this.#working
    if (step?.owner === this) {
      if (!this.#working.has(step.name)) {
        throw new Fatal(
          `step \`${step.name}\` enqueued a job after it had ended; await everything that the step starts`,
        )
      }
      step.jobs.push(job)
    } else if (working !== undefined) {
      // An event listener runs in the context of its emitter, so this could well be the step's own code.
      throw new Fatal(
        `a job was enqueued outside step \`${working}\` while it was running; ` +
          "enqueue it before or after the step, or wrap the step's callback in `AsyncResource.bind`",
      )
    } else if (this.#attempt.hasReturned) {
      throw new Fatal('a job was enqueued after its handler had returned; await everything that the handler starts')
    } else {
      this.followUps.push(job)
    }
    this.#uncommitted.add(job.id)
  }

  /**
   * Called when the handler has returned. Lets the steps that have lost a race finish. If the handler left anything else
   * behind, waits for the running steps and throws.
   */
  async requireFinished() {
    this.#scheduler.checkNoStepIsMissed()
    const steps = [...this.#pending.values()].filter(({ isAwaited }) => !isAwaited).map(({ name }) => name)
    const [name] = [...steps, ...this.#unawaited.keys(), ...this.#scheduler.strays()]
    if (name !== undefined) throw new Fatal(`the handler returned before step \`${name}\` had finished; await every step`)
    this.#refuseOtherPath(this.#failures.handledDifferently())
    this.#state = 'raced'
    this.#scheduler.dropWaits()
    while (this.#pending.size > 0 && !this.#attempt.cancelled) {
      await this.#settled(this.#pending.keys())
      // Lets the loser go on to its next step.
      await setImmediate()
    }
    this.#state = 'ended'
  }

  /**
   * Called when the handler has thrown `error`. Refuses further steps and, unless the attempt is over, waits for the
   * running ones, which a retry would otherwise repeat. Returns what the attempt fails with.
   * @param {unknown} error
   */
  async fail(error) {
    this.#state = 'failed'
    this.#scheduler.checkNoStepIsMissed()
    this.#scheduler.close()
    this.#silencePending()
    const before = this.#failures.names()
    await this.#settled([...this.#pending].filter(([, { hasBegun }]) => hasBegun).map(([step]) => step))
    if (this.fatal || this.locked || this.#attempt.cancelled) return this.fatal ?? this.locked ?? error

    const steps = this.#failures.behind(error)
    const diverged = steps.find((step) => this.#failures.wasLeftDifferently(step))
    if (diverged !== undefined) return new Fatal(notCaughtAgain(diverged), { cause: error })
    // The handler never saw the later failures, whichever nested steps began after them.
    const names = [...steps.map(({ name }) => name), ...this.#failures.names().slice(before.length)]
    try {
      for (const name of names) await this.#request('retry', name, `"name":${JSON.stringify(name)}`)
    } catch (refusal) {
      return refusal
    }
    return error
  }

  /**
   * Waits until the steps have settled, or the attempt is over.
   * @param {Iterable<Promise<unknown>>} steps
   */
  async #settled(steps) {
    const { signal } = this.#attempt
    const done = new AbortController()
    await Promise.race([Promise.allSettled(steps), signal.aborted || once(signal, 'abort', { signal: done.signal })])
    done.abort()
  }
}

/** @param {string} name */
const startedTooLate = (name) =>
  new Fatal(`step \`${name}\` started after its handler had ended; await everything that the handler starts`)

/**
 * @param {string} name
 * @param {unknown} cause
 */
const failedLate = (name, cause) =>
  new Fatal(
    `step \`${name}\` was stored before work that it had started failed; await everything that the step starts, and ` +
      `run it again with \`jobq retry ID --from ${name}\``,
    { cause },
  )

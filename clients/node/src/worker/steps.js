import { AsyncLocalStorage } from 'node:async_hooks'
import { once } from 'node:events'
import { setImmediate } from 'node:timers/promises'

import { ApiError, DatabaseLocked, LeaseLost } from '../errors.js'
import { decode, encode, jsonArray } from '../json.js'
import { Fatal } from './outcomes.js'

/** @import { Attempt } from './attempt.js' */
/** @import { FollowUp } from './follow-up.js' */
/** @import { Wait } from './waits.js' */

/** The step whose work is running. @type {AsyncLocalStorage<{ owner: Steps, name: string, jobs: FollowUp[] }>} */
const currentStep = new AsyncLocalStorage()

/** The steps, waits and follow-up jobs of one attempt. */
export class Steps {
  #attempt
  /** @type {Set<string>} */
  #used = new Set()
  /** The steps whose work is running. @type {Set<string>} */
  #working = new Set()
  /** The steps and waits that haven't settled. @type {Map<string, Promise<unknown>>} */
  #pending = new Map()
  /** The waits, and the steps that a wait is holding back. @type {Set<string>} */
  #waiting = new Set()
  /** Resolves when all waits so far are over. Rejects if one is suspended or refused. @type {Promise<unknown>} */
  #lastWait = Promise.resolve()
  /** The ids of the follow-up jobs that haven't been added. @type {Set<string>} */
  #uncommitted = new Set()
  #isClosed = false
  #allowsWaits = true
  /** The jobs to add when the attempt completes. @type {FollowUp[]} */
  followUps = []
  /**
   * Ends the job even if the handler catches it, because a retry would repeat a step or a wait would be skipped.
   * @type {Fatal | undefined}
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
  }

  /**
   * @param {string} name
   * @param {(interrupted: number) => unknown} work
   * @returns {Promise<any>}
   */
  run(name, work) {
    const error = this.locked ?? this.#reserve(name)
    if (error) return Promise.reject(error)
    const step = this.#run(name, work)
    this.#pending.set(name, step)
    return step
  }

  /**
   * Returns the outcome of a wait, or throws the reason of the attempt's signal if the job is suspended.
   * @param {Wait} wait
   * @returns {Promise<any>}
   */
  wait(wait) {
    if (this.locked) return Promise.reject(this.locked)
    const { name } = wait
    const step = this.#enclosingStep()
    const error = step
      ? new Fatal(`the wait \`${name}\` is inside step \`${step.name}\`, which would run again; move it out`)
      : this.#reserve(name)
    if (error) return this.refuse(error)
    const response = this.#lastWait.then(() => this.#sendWhenIdle(wait))
    this.#lastWait = response
    response.catch(() => {
      // The handler may never get to await these, and an unhandled rejection would end the process.
      for (const pending of this.#pending.values()) pending.catch(() => {})
    })
    const outcome = response.finally(() => this.#pending.delete(name)).then(wait.outcome)
    this.#waiting.add(name)
    this.#pending.set(name, outcome)
    return outcome
  }

  /**
   * Rejects a wait, and makes the job dead even if the handler catches the error.
   * @param {Fatal} error
   */
  refuse(error) {
    return Promise.reject((this.fatal ??= error))
  }

  /** The running step whose work made the current call, if any. */
  #enclosingStep() {
    const step = currentStep.getStore()
    return step?.owner === this && this.#working.has(step.name) ? step : undefined
  }

  /**
   * Marks a name as used, or returns why the step can't start.
   * @param {string} name
   */
  #reserve(name) {
    if (this.#isClosed || this.#attempt.hasReturned) return startedTooLate(name)
    if (this.#used.has(name)) {
      return new Fatal(`duplicate step: \`${name}\` was used twice in this attempt; give each step its own name`)
    }
    this.#used.add(name)
  }

  /**
   * Sends a wait once no step is running, because a suspension would interrupt it.
   * @param {Wait} wait
   */
  async #sendWhenIdle(wait) {
    const running = () => [...this.#pending].filter(([name]) => !this.#waiting.has(name)).map(([, step]) => step)
    do {
      await this.#settled(running())
      // Lets the handler react to a step that has just ended, for example by failing.
      await setImmediate()
      this.#attempt.signal.throwIfAborted()
      if (this.locked) throw this.locked
      if (!this.#allowsWaits) throw startedTooLate(wait.name)
    } while (running().length > 0)
    return this.#send(wait)
  }

  /** @param {Wait} wait */
  async #send({ name, action, fields }) {
    const uncommitted = fields.ids?.find((id) => this.#uncommitted.has(id))
    if (uncommitted !== undefined) {
      throw (this.fatal ??= new Fatal(
        `\`${name}\` can't wait for job ${uncommitted}, which isn't committed yet; ` +
          'enqueue it inside a step, and wait for it after that step has finished',
      ))
    }
    try {
      await this.#attempt.flushAll()
      const response = await this.#attempt.request(action, JSON.stringify({ name, ...fields }).slice(1, -1))
      if (!response.suspended) return response
      this.#attempt.cancel('suspended')
    } catch (error) {
      if (error instanceof DatabaseLocked) throw this.#giveUpOnLock(name)
      if (error instanceof LeaseLost) this.#attempt.cancel('lost')
      if (!this.#attempt.cancelled) {
        throw (this.fatal ??= new Fatal(`the wait \`${name}\` was refused: ${/** @type {Error} */ (error).message}`))
      }
    }
    throw this.#attempt.signal.reason
  }

  /**
   * @param {string} name
   * @param {(interrupted: number) => unknown} work
   */
  async #run(name, work) {
    const step = { owner: this, name, jobs: [] }
    try {
      this.#waiting.add(name)
      // Holding back a nested step would deadlock, because the wait isn't sent until the outer step has finished.
      await (this.#enclosingStep() ? undefined : this.#lastWait)
      this.#waiting.delete(name)
      this.#attempt.signal.throwIfAborted()
      const begun = await this.#attempt.request('step/begin', `"name":${JSON.stringify(name)}`).catch((error) => {
        throw error instanceof DatabaseLocked ? this.#giveUpOnLock(name) : error
      })
      if (begun.value !== null) return decode(begun.value)
      this.#attempt.signal.throwIfAborted()
      this.#working.add(name)
      const value = await currentStep.run(step, work, begun.interrupted)
      this.#working.delete(name)
      return decode(await this.#store(step, value))
    } finally {
      this.#working.delete(name)
      this.#pending.delete(name)
    }
  }

  /**
   * @param {{ name: string, jobs: FollowUp[] }} step
   * @param {unknown} value
   */
  async #store({ name, jobs }, value) {
    /** @param {any} error */
    const unstorable = (error) =>
      (this.fatal ??= new Fatal(`step \`${name}\` has run, but its value can't be stored: ${error?.message}`))
    let json
    try {
      json = encode(value, 'value')
    } catch (error) {
      throw unstorable(error)
    }
    const fields = `"name":${JSON.stringify(name)},"value":${json},"enqueue":${jsonArray(jobs)}`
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

  /** Called when the handler has returned. If it left steps running, waits for them and throws. */
  async requireFinished() {
    const [name] = this.#pending.keys()
    if (name === undefined) return
    this.#allowsWaits = false
    while (this.#pending.size > 0) await Promise.allSettled(this.#pending.values())
    throw new Fatal(`the handler returned before step \`${name}\` had finished; await every step`)
  }

  /**
   * Called when the handler has thrown. Refuses further steps and, unless the attempt is over, waits for the running
   * ones, which a retry would otherwise repeat.
   */
  async close() {
    this.#isClosed = true
    this.#allowsWaits = false
    await this.#settled(this.#pending.values())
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

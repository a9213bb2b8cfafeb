import { AsyncLocalStorage } from 'node:async_hooks'
import { once } from 'node:events'

import { ApiError, LeaseLost } from '../errors.js'
import { decode, encode, jsonArray } from '../json.js'
import { Fatal } from './outcomes.js'

/** @import { EncodedJob } from '../enqueue/new-job.js' */
/** @import { Attempt } from './attempt.js' */

/** The step whose work is running. @type {AsyncLocalStorage<{ owner: Steps, name: string, jobs: EncodedJob[] }>} */
const currentStep = new AsyncLocalStorage()

/** The steps and follow-up jobs of one attempt. */
export class Steps {
  #attempt
  /** @type {Set<string>} */
  #used = new Set()
  /** The steps whose work is running. @type {Set<string>} */
  #working = new Set()
  /** The steps that haven't settled. @type {Map<string, Promise<unknown>>} */
  #pending = new Map()
  #isClosed = false
  /** The jobs to add when the attempt completes. @type {EncodedJob[]} */
  followUps = []
  /** Ends the job even if the handler catches it, because a retry would repeat a step. @type {Fatal | undefined} */
  fatal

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
    if (this.#isClosed || this.#attempt.hasReturned) {
      return Promise.reject(
        new Fatal(`step \`${name}\` started after its handler had ended; await everything that the handler starts`),
      )
    }
    if (this.#used.has(name)) {
      return Promise.reject(
        new Fatal(`duplicate step: \`${name}\` was begun twice in this attempt; give each step its own name`),
      )
    }
    this.#used.add(name)
    const step = this.#run(name, work)
    this.#pending.set(name, step)
    return step
  }

  /**
   * @param {string} name
   * @param {(interrupted: number) => unknown} work
   */
  async #run(name, work) {
    const step = { owner: this, name, jobs: [] }
    try {
      const begun = await this.#attempt.request('step/begin', `"name":${JSON.stringify(name)}`)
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
   * @param {{ name: string, jobs: EncodedJob[] }} step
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
      throw error instanceof ApiError && !(error instanceof LeaseLost) ? unstorable(error) : error
    })
    return json
  }

  /** @param {EncodedJob} job */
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
  }

  /** Called when the handler has returned. If it left steps running, waits for them and throws. */
  async requireFinished() {
    const [name] = this.#pending.keys()
    if (name === undefined) return
    while (this.#pending.size > 0) await Promise.allSettled(this.#pending.values())
    throw new Fatal(`the handler returned before step \`${name}\` had finished; await every step`)
  }

  /**
   * Called when the handler has thrown. Refuses further steps and, unless the attempt is over, waits for the running
   * ones, which a retry would otherwise repeat.
   */
  async close() {
    this.#isClosed = true
    const { signal } = this.#attempt
    await Promise.race([Promise.allSettled(this.#pending.values()), signal.aborted || once(signal, 'abort')])
  }
}

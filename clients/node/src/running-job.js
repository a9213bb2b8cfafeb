import { AsyncLocalStorage } from 'node:async_hooks'

import { JobCancelled } from './errors.js'
import { valueOf } from './job.js'
import { fieldsOf } from './new-job.js'
import { Fatal } from './outcomes.js'

/** @import { JobOptions } from './new-job.js' */

/** @typedef {'debug' | 'info' | 'warn' | 'error'} Level */
/** @typedef {{ level: Level, message: string }} Line */
/** @typedef {{ percent: number, message: string | null }} Progress */

/** The most lines that wait to be sent while the daemon can't be reached; older ones are dropped. */
const MAX_LINES = 10_000

/** The most characters of log lines that are sent at once. */
const MAX_SENT_CHARS = 100_000

/** The step whose work is running. @type {AsyncLocalStorage<{ job: object, name: string, jobs: object[] }>} */
const currentStep = new AsyncLocalStorage()

/**
 * A job while its handler runs.
 * @template [Payload=any]
 */
export class RunningJob {
  #cancel = new AbortController()
  /** @type {Line[]} */
  #lines = []
  /** @type {Progress | null} */
  #progress = null
  /** @type {Set<string>} */
  #begun = new Set()
  /** The steps whose work is running. @type {Set<string>} */
  #running = new Set()

  #send

  /**
   * @param {any} raw
   * @param {(action: string, body: object) => Promise<any>} send a request about this attempt
   */
  constructor(raw, send) {
    this.#send = send
    /** @type {string} */
    this.id = raw.id
    /** @type {string} */
    this.type = raw.type
    /** @type {Payload} */
    this.payload = valueOf(raw.payload)
    /** From 1 on. @type {number} */
    this.attempt = raw.attempt
    /** @type {number} */
    this.maxAttempts = raw.max_attempts
    this.createdAt = new Date(raw.created_at)
    this.scheduledAt = new Date(raw.scheduled_at)
    /** @type {string | null} */
    this.group = raw.group_key
    /** @type {Record<string, string>} */
    this.tags = raw.tags ?? {}
    /** The trace that the job continues (W3C Trace Context). @type {string | null} */
    this.traceparent = raw.traceparent ?? null
    /** Added when the job completes. @type {object[]} @internal */
    this.followUps = []
    /**
     * Aborted with a `JobCancelled` when nobody waits for the result any more. Pass it to what the handler awaits.
     * @type {AbortSignal}
     */
    this.signal = this.#cancel.signal
  }

  /**
   * Adds a line to the log of the job. It arrives within about a second.
   * @param {string} message
   * @param {Level} [level]
   */
  log(message, level = 'info') {
    this.#lines.push({ level, message: String(message).toWellFormed().slice(0, MAX_SENT_CHARS) })
    if (this.#lines.length > MAX_LINES) this.#lines.shift()
  }

  /**
   * Runs `work` and stores its result, as JSON. If an earlier attempt has done so, returns that result instead. `work` is told
   * how many earlier attempts have begun the step and not finished it: its effect may have happened.
   *
   * Jobs that `work` enqueues are added together with the result. Throws `Fatal` if this attempt has already used `name`.
   * @template Result
   * @param {string} name
   * @param {(interrupted: number) => Result | Promise<Result>} work
   * @returns {Promise<Result>}
   */
  async step(name, work) {
    if (this.#begun.has(name)) throw new Fatal(`duplicate step: \`${name}\` was begun twice in this attempt; give each step its own name`)
    this.#begun.add(name)
    const begun = await this.#send('step/begin', { name })
    if (begun.value !== null) return JSON.parse(begun.value)
    const step = { job: this, name, jobs: [] }
    this.#running.add(name)
    let value
    try {
      value = await currentStep.run(step, work, begun.interrupted)
    } finally {
      this.#running.delete(name)
    }
    await this.#send('step/finish', { name, value: value ?? null, enqueue: step.jobs })
    return value
  }

  /**
   * Adds a job when the current step finishes or, outside steps, when this job completes, in the same transaction.
   *
   * Throws `Fatal` if called from a step that has ended, or from outside any step while one is running.
   * @param {string} type
   * @param {unknown} [payload] default: `{}`
   * @param {JobOptions} [options]
   */
  enqueue(type, payload, options = {}) {
    // The job is sent later, and the handler may change the payload meanwhile.
    const fields = JSON.parse(JSON.stringify(fieldsOf({ ...options, type, payload })))
    const step = currentStep.getStore()
    const [running] = this.#running
    if (step?.job === this) {
      if (!this.#running.has(step.name)) throw new Fatal(`step \`${step.name}\` enqueued a job after it had ended; await everything that the step starts`)
      step.jobs.push(fields)
    } else if (running === undefined) {
      this.followUps.push(fields)
    } else {
      // An event listener runs in the context of its emitter, so this could well be the step's own code.
      throw new Fatal(`a job was enqueued outside step \`${running}\` while it was running; enqueue it before or after the step, or wrap the step's callback in \`AsyncResource.bind\``)
    }
  }

  /**
   * Says how far the job is. The latest one is shown.
   * @param {number} percent
   * @param {string} [message]
   */
  progress(percent, message) {
    this.#progress = { percent: Math.trunc(Math.max(0, Math.min(100, percent))), message: message ?? null }
  }

  /**
   * Called by the worker.
   * @param {JobCancelled['reason']} reason
   * @internal
   */
  cancel(reason) {
    if (!this.signal.aborted) this.#cancel.abort(new JobCancelled(reason))
  }

  /**
   * The next lines and the progress that weren't sent yet. Called by the worker.
   * @internal
   */
  takeUpdates() {
    let characters = 0
    const rest = this.#lines.findIndex(({ message }) => (characters += message.length) > MAX_SENT_CHARS)
    const lines = this.#lines.splice(0, rest === -1 ? this.#lines.length : rest)
    const progress = this.#progress
    this.#progress = null
    return { lines, progress, isEmpty: lines.length === 0 && progress === null }
  }

  /**
   * Updates that couldn't be sent. Called by the worker.
   * @param {{ lines: Line[], progress: Progress | null }} updates
   * @internal
   */
  putBack({ lines, progress }) {
    this.#lines = [...lines, ...this.#lines].slice(-MAX_LINES)
    this.#progress ??= progress
  }
}

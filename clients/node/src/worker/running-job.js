import { EncodedJob } from '../enqueue/new-job.js'
import { decode } from '../json.js'
import { checkOptions } from '../options.js'
import { FollowUp } from './follow-up.js'
import * as waits from './waits.js'

/** @import { Duration } from '../duration.js' */
/** @import { AnyJobs, JobOptions, TypeWithoutPayload } from '../enqueue/new-job.js' */
/** @import { Decoded } from '../json.js' */
/** @import { Attempt } from './attempt.js' */
/** @import { Level } from './updates.js' */
/** @import { FinishedJob, Wait } from './waits.js' */

const LEVELS = ['debug', 'info', 'warn', 'error']

/**
 * A job while its handler runs.
 * @template [Payload=any]
 * @template [Jobs=AnyJobs] the job types that it can enqueue
 */
export class RunningJob {
  #attempt

  /**
   * Called by the worker.
   * @param {any} raw
   * @param {any} attempt
   */
  constructor(raw, attempt) {
    this.#attempt = /** @type {Attempt} */ (attempt)
    /** @type {string} */
    this.id = raw.id
    /** @type {string} */
    this.type = raw.type
    /** @type {Payload} */
    this.payload = decode(raw.payload)
    /** Starts at 1. @type {number} */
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
  }

  /**
   * Aborted with a `JobCancelled` when the job times out, is cancelled, loses its lease or is suspended. Pass it to
   * whatever the handler awaits.
   * @returns {AbortSignal}
   */
  get signal() {
    return this.#attempt.signal
  }

  /**
   * Adds a line to the job's log. It arrives within about a second.
   * @param {string} message
   * @param {Level} [level] default: `info`
   */
  log(message, level = 'info') {
    if (!LEVELS.includes(level)) throw new TypeError(`${level} is not a log level: expected ${LEVELS.join(', ')}`)
    this.#attempt.updates.log(level, String(message))
  }

  /**
   * Reports the job's progress. The dashboard shows the latest report.
   * @param {number} percent from 0 to 100
   * @param {string} [message]
   */
  progress(percent, message) {
    const clamped = Math.trunc(Math.max(0, Math.min(100, percent))) || 0
    this.#attempt.updates.progress(clamped, message == null ? null : String(message).toWellFormed())
  }

  /**
   * Runs `work` and stores its value as JSON, unless an earlier attempt has done so. Either way, it returns the decoded
   * JSON, so a `Date` comes back as a string. Jobs that `work` enqueues are added together with the value.
   *
   * If `work` throws, the step is retried by itself after the backoff of the job's type, which is a wait like `sleep`.
   * Once `work` throws `Fatal` or has used its tries, the step rejects with `StepFailed`, in every attempt.
   * `work` gets the number of earlier tries. If that isn't 0, its side effects may have happened.
   *
   * The job is dead if this attempt has already used `name`, or if the value can't be stored.
   * @template Value
   * @param {string} name
   * @param {(earlierTries: number) => Value | PromiseLike<Value>} work
   * @param {{ tries?: number }} [options] `tries` is how often `work` may fail; default: the job's `maxAttempts`
   * @returns {Promise<Decoded<Value>>}
   */
  step(name, work, options) {
    return this.#attempt.steps.workflow.step(name, work, options)
  }

  /**
   * Returns whether the job takes the new branch of a change to its workflow. The result is `false` if an earlier
   * attempt passed this point without making the call. Within a job, every call with the same `id` has the same answer.
   * @param {string} id
   * @returns {Promise<boolean>}
   */
  patched(id) {
    return this.#attempt.steps.workflow.patched(id)
  }

  /**
   * Waits for `duration`, counted from the first attempt that gets here, without holding a slot or using an attempt.
   *
   * Once the handler has nothing else to do, this ends the attempt and throws `JobCancelled`. The next attempt runs the
   * handler from the top, so wrap earlier work in steps. A sleep is itself a step: it needs its own `name`, and can't be
   * inside another step. Steps and waits can be raced and combined with each other, but not with timers or I/O.
   * @param {string} name
   * @param {Duration} duration
   * @returns {Promise<void>}
   */
  sleep(name, duration) {
    return this.#wait(waits.sleep(name, duration))
  }

  /**
   * Waits like `sleep` until the signal `name` arrives, and returns its value. Throws `SignalTimeout` after
   * `timeout`, which is unlimited by default. Later attempts get the same outcome.
   * @template [Value=any]
   * @param {string} name
   * @param {{ timeout?: Duration }} [options]
   * @returns {Promise<Value>}
   */
  waitForSignal(name, options = {}) {
    checkOptions('`waitForSignal`', options, ['timeout'])
    return this.#wait(waits.forSignal(name, options.timeout))
  }

  /**
   * Waits like `sleep` until the jobs have finished, and returns their outcomes in the order of `ids`. Dead and
   * cancelled jobs are returned too.
   *
   * Each job must have been enqueued by a finished step of this job, or be a dependency whose type is listed in
   * `read_results`. With any other id, the job is dead.
   * @template [Result=any]
   * @param {string} name
   * @param {readonly string[]} ids
   * @param {never} [options] makes the job dead if given, because a wait for jobs has no timeout
   * @returns {Promise<FinishedJob<Result>[]>}
   */
  waitForJobs(name, ids, options) {
    if (options !== undefined) {
      return this.#attempt.steps.workflow.refuse(
        `the wait \`${name}\` takes no options: a wait for jobs has no timeout; race it with a sleep instead`,
      )
    }
    return this.#wait(waits.forJobs(name, ids))
  }

  /** @param {Wait} wait */
  #wait({ request, read }) {
    return this.#attempt.steps.workflow.wait(request, read)
  }

  /**
   * Adds a job in the transaction that finishes the current step or, outside steps, completes this job. Returns its id.
   * If another job holds the `key` by then, no job gets that id, and a wait for it is a wait for the holder.
   *
   * Throws `Fatal` if called from a step that has ended, or from outside any step while one is running.
   * @template {keyof Jobs & string} Type
   * @overload
   * @param {Type} type
   * @param {Jobs[Type]} payload
   * @param {JobOptions} [options]
   * @returns {string}
   */
  /**
   * Adds a follow-up job with the payload `{}`.
   * @overload
   * @param {TypeWithoutPayload<Jobs>} type
   * @returns {string}
   */
  /**
   * @param {string} type
   * @param {unknown} [payload]
   * @param {JobOptions} [options]
   */
  enqueue(type, payload, options = {}) {
    const job = new FollowUp(new EncodedJob(type, payload, options))
    this.#attempt.steps.enqueue(job)
    return job.id
  }
}

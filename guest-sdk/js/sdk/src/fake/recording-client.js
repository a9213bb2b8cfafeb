import { randomUUID } from 'node:crypto'

import { Client } from '../client/client.js'
import { refusal, validate } from '../client/refusals.js'
import { JobqError } from '../errors.js'
import { decode, encode, jsonArray } from '../values/json.js'

/** @import { Enqueued } from '../client/client.js' */
/** @import { HttpOptions } from '../client/http/enqueuer.js' */
/** @import { NewSignal, SignalTarget } from '../client/new-signal.js' */
/** @import { Driver } from '../client/sql/drivers.js' */
/** @import { RecordedJob } from '../client/types.js' */
/** @import { JobType } from '../handler/types.js' */
/** @import { EncodedJob } from '../values/new-job.js' */

/**
 * A signal that was sent. `job` is as the caller gave it, and `value` is what the handler would receive.
 * @typedef {{ job: SignalTarget, name: string, value: any }} RecordedSignal
 */

/**
 * A client for tests, which records jobs and signals instead of sending them. It validates and encodes them like the
 * real one. Recorded jobs never run, so they keep their unique keys, and a rollback of `connection` doesn't remove
 * them. You can signal a job that wasn't recorded. Other methods, such as `get` and `wait`, throw.
 */
export class RecordingClient extends Client {
  /** The recorded jobs, oldest first. @type {RecordedJob[]} */
  jobs = []
  /** The recorded signals without duplicates, oldest first. @type {RecordedSignal[]} */
  signals = []
  /** By idempotency key. @type {Map<string, { json: string, results: Enqueued[] }>} */
  #calls = new Map()

  /** @param {ConstructorParameters<typeof Client>} args those of `Client` */
  constructor(...args) {
    super(...args)
    this.api.send = async () => {
      throw new JobqError('a RecordingClient only records jobs and signals: use a Client and a daemon for this call')
    }
  }

  /**
   * The recorded jobs of one type.
   * @template {JobType} Type
   * @param {Type} type
   * @returns {RecordedJob<Type>[]}
   */
  jobsOf(type) {
    return /** @type {any[]} */ (this.jobs).filter((job) => job.type === type)
  }

  /** Forgets all jobs, signals and idempotency keys. */
  clear() {
    this.jobs = []
    this.signals = []
    this.#calls.clear()
  }

  /**
   * @param {EncodedJob} job
   * @param {HttpOptions} options
   * @internal
   */
  async sendOne(job, options) {
    return (await this.sendMany([job], options))[0]
  }

  /**
   * @param {EncodedJob[]} jobs
   * @param {HttpOptions} options
   * @internal
   */
  async sendMany(jobs, { idempotencyKey = randomUUID(), signal }) {
    signal?.throwIfAborted()
    validate(jobs)
    const json = jsonArray(jobs)
    const call = this.#calls.get(idempotencyKey) ?? { json, results: jobs.map((job) => this.#record(job)) }
    if (call.json !== json) throw refusal(409, 'key_conflict', 'the idempotency key was used for other jobs')
    this.#calls.set(idempotencyKey, call)
    return call.results
  }

  /**
   * @param {EncodedJob[]} jobs
   * @param {Driver} driver
   * @internal
   */
  insert(jobs, driver) {
    const results = jobs.map((job) => this.#record(job))
    return driver.isSynchronous ? results : Promise.resolve(results)
  }

  /**
   * @param {NewSignal} signal
   * @param {Driver | undefined} driver
   * @internal
   */
  deliver({ job, name, value }, driver) {
    const id = this.#idOf(job)
    const earlier = this.signals.find((sent) => sent.name === name && this.#idOf(sent.job) === id)
    const duplicate = earlier !== undefined
    if (duplicate && encode(earlier.value, 'value') !== value) {
      throw refusal(409, 'conflicting_signal', `job ${id} already has the signal \`${name}\`, with another value`)
    }
    if (!duplicate) this.signals.push({ job, name, value: decode(value) })
    return driver?.isSynchronous ? { id, name, duplicate } : Promise.resolve({ id, name, duplicate })
  }

  /**
   * A key that no recorded job holds stands for a job with the id `TYPE:KEY`.
   * @param {SignalTarget} job
   */
  #idOf(job) {
    return typeof job === 'string' ? job : (this.#holderOf(job.type, job.key)?.id ?? `${job.type}:${job.key}`)
  }

  /**
   * @param {string} type
   * @param {string} key
   */
  #holderOf(type, key) {
    return this.jobs.find((held) => held.type === type && held.options.key === key)
  }

  /**
   * @param {EncodedJob} job
   * @returns {Enqueued}
   */
  #record({ type, payload, options }) {
    /** @type {any} */
    const job = { id: randomUUID(), type, payload: decode(payload), options }
    const holder = options.key != null && this.#holderOf(type, options.key)
    if (!holder) {
      this.jobs.push(job)
      return { id: job.id, added: true, replaced: false }
    }
    if (options.replace) {
      if (encode(holder.payload, 'payload') !== payload) {
        this.signals = this.signals.filter((sent) => this.#idOf(sent.job) !== holder.id)
      }
      Object.assign(holder, job, { id: holder.id })
    }
    return { id: holder.id, added: false, replaced: options.replace === true }
  }
}

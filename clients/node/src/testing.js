import { randomUUID } from 'node:crypto'

import { Client } from './client.js'
import { isSqlite } from './enqueue/connection.js'
import { refusal, validate } from './enqueue/validate.js'
import { JobqError } from './errors.js'
import { decode, jsonArray } from './json.js'

/** @import { AnyJobs, EncodedJob, Enqueued, JobOptions } from './enqueue/new-job.js' */
/** @import { HttpOptions } from './enqueue/over-http.js' */
/** @import { Decoded } from './json.js' */

/**
 * A job that was enqueued. `payload` is what its handler would receive.
 * @template [Jobs=AnyJobs]
 * @template {keyof Jobs} [Types=keyof Jobs]
 * @typedef {{
 *   [Type in Types]: { id: string, type: Type, payload: Decoded<Jobs[Type]>, options: JobOptions & { ref?: string } }
 * }[Types]} RecordedJob
 */

/**
 * A client for tests, which records jobs instead of enqueueing them. It validates and encodes them like the real one.
 * Recorded jobs never run, so they keep their unique keys, and a rollback of `connection` doesn't remove them. Other
 * methods, such as `get` and `wait`, throw.
 * @template [Jobs=AnyJobs]
 * @extends {Client<Jobs>}
 */
export class RecordingClient extends Client {
  /** The recorded jobs, oldest first. @type {RecordedJob<Jobs>[]} */
  jobs = []
  /** By idempotency key. @type {Map<string, { json: string, results: Enqueued[] }>} */
  #calls = new Map()

  /** @param {ConstructorParameters<typeof Client>} args those of `Client` */
  constructor(...args) {
    super(...args)
    this.api.send = async () => {
      throw new JobqError('a RecordingClient only records jobs: read its `jobs`, or use a Client and a daemon')
    }
  }

  /**
   * The recorded jobs of one type.
   * @template {keyof Jobs & string} Type
   * @param {Type} type
   * @returns {RecordedJob<Jobs, Type>[]}
   */
  jobsOf(type) {
    return /** @type {any[]} */ (this.jobs).filter((job) => job.type === type)
  }

  /** Forgets all jobs and idempotency keys. */
  clear() {
    this.jobs = []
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
   * @param {unknown} connection
   * @internal
   */
  insert(jobs, connection) {
    const results = jobs.map((job) => this.#record(job))
    return isSqlite(connection) ? results : Promise.resolve(results)
  }

  /**
   * @param {EncodedJob} job
   * @returns {Enqueued}
   */
  #record({ type, payload, options }) {
    /** @type {any} */
    const job = { id: randomUUID(), type, payload: decode(payload), options }
    const holder =
      options.key != null && this.jobs.find((held) => held.type === type && held.options.key === options.key)
    if (!holder) {
      this.jobs.push(job)
      return { id: job.id, added: true, replaced: false }
    }
    if (options.replace) Object.assign(holder, job, { id: holder.id })
    return { id: holder.id, added: false, replaced: options.replace === true }
  }
}

import { setTimeout as sleep } from 'node:timers/promises'

import { JobFailed, WaitTimeout } from '../errors.js'
import { milliseconds } from '../values/duration.js'
import { encode } from '../values/json.js'
import { EncodedJob } from '../values/new-job.js'
import { checkOptions } from '../values/options.js'
import { Deployments } from './deploy/over-http.js'
import { Api, lockTimeoutParameter, MAX_WAIT, pathTo } from './http/api.js'
import { HttpEnqueuer } from './http/enqueuer.js'
import { signalOverHttp } from './http/signals.js'
import { jobOf } from './job.js'
import { NewSignal } from './new-signal.js'
import { validate } from './refusals.js'
import { deleteSchedule, setSchedule } from './schedules.js'
import { driverOf, isAsynchronous, isConnection } from './sql/drivers.js'
import { addJobs } from './sql/jobs.js'
import { runScript } from './sql/script.js'
import { sendSignal } from './sql/signals.js'
import { Tenants } from './tenants.js'
import { readUsage } from './usage.js'

/** @import { JobId, JobType, PayloadOf, ResultOf, ResultOfId } from '../handler/types.js' */
/** @import { Duration } from '../values/duration.js' */
/** @import { JobOptions } from '../values/new-job.js' */
/** @import { DeployedType, DeployedVersion, Deployment, DeployResult } from './deploy/deployment.js' */
/** @import { DeployOptions, LoadOptions } from './deploy/over-http.js' */
/** @import { HttpOptions } from './http/enqueuer.js' */
/** @import { Job } from './job.js' */
/** @import { SentSignal, SignalTarget } from './new-signal.js' */
/** @import { Schedule, ScheduleOptions } from './schedules.js' */
/** @import { Connection, Driver, SynchronousConnection } from './sql/drivers.js' */
/** @import { Tenant, TenantOptions } from './tenants.js' */
/** @import { NewJob } from './types.js' */
/** @import { Usage, UsageOptions } from './usage.js' */

/**
 * @typedef {object} ClientOptions
 * @property {string | URL} [url] the daemon's URL; default: `JOBQ_URL`, or else http://127.0.0.1:7440
 * @property {string} [token] default: `JOBQ_TOKEN`
 * @property {Duration} [timeout] the timeout for each call, including retries; default: 30 s
 * @property {string} [table] for `connection`: `queue.table` in jobq.toml; default: `jobs`
 * @property {string} [schema] for a `connection` to PostgreSQL: `queue.schema` in jobq.toml; default: `jobq`
 */

/**
 * @typedef {object} RequestOptions
 * @property {unknown} [body] sent as JSON
 * @property {Record<string, string>} [headers]
 * @property {number} [timeout] in milliseconds, including retries
 * @property {boolean} [repeat] whether it may be sent again if no response arrives; default: `true`
 * @property {AbortSignal} [signal] stops waiting and rejects with the signal's reason
 */

/** @typedef {HttpOptions & { connection?: any }} CallOptions */

/**
 * The outcome of enqueueing a job.
 * @template [Result=any]
 * @typedef {object} Enqueued
 * @property {JobId<Result>} id the id of the new job, or of the existing job that holds its unique key
 * @property {boolean} added
 * @property {boolean} replaced whether the job that holds the key was updated with the new payload and due time
 */

/**
 * Enqueues and inspects jobs. While the daemon is unreachable, calls are retried until `timeout`; a retry never adds a
 * job twice.
 */
export class Client {
  #queue
  #enqueuer
  #longPolls
  #deployments
  #tenants

  /**
   * @param {string | URL | ClientOptions} [urlOrOptions]
   * @param {Omit<ClientOptions, 'url'>} [moreOptions]
   * @throws {TypeError} if an option is unknown or invalid
   */
  constructor(urlOrOptions = {}, moreOptions = {}) {
    const options =
      typeof urlOrOptions === 'string' || urlOrOptions instanceof URL ? { url: urlOrOptions } : urlOrOptions
    for (const each of [options, moreOptions]) {
      checkOptions('a client', each, ['url', 'token', 'timeout', 'table', 'schema'])
    }
    const { url, token, timeout = '30s', table = 'jobs', schema = 'jobq' } = { ...options, ...moreOptions }
    this.#queue = { table, schema }
    for (const [option, name] of Object.entries(this.#queue)) {
      if (typeof name === 'string' && /^\w{1,48}$/.test(name)) continue
      throw new TypeError(
        `${option} is ${name}: expected \`queue.${option}\` of jobq.toml, up to 48 letters, digits and _`,
      )
    }
    this.url = String(url ?? (process.env.JOBQ_URL || 'http://127.0.0.1:7440'))
    /** @internal */
    this.api = new Api(this.url, token ?? process.env.JOBQ_TOKEN, milliseconds(timeout))
    this.#enqueuer = new HttpEnqueuer(this.api)
    this.#longPolls = this.api.newTransport()
    this.#deployments = new Deployments(this.api)
    this.#tenants = new Tenants(this.api)
  }

  /**
   * Adds a job on a better-sqlite3 connection, as part of its open transaction. Returns and throws synchronously, so
   * it works inside `db.transaction(…)`.
   * @template {JobType} Type
   * @overload
   * @param {Type} type
   * @param {PayloadOf<Type>} payload
   * @param {JobOptions & { connection: SynchronousConnection }} options
   * @returns {Enqueued<ResultOf<Type>>}
   */
  /**
   * Adds a job through the daemon or, with `connection`, as part of that open transaction. Concurrent calls to the
   * daemon are batched. If one fails, the error's `mayHaveBeenAdded` says whether the outcome is known.
   * @template {JobType} Type
   * @overload
   * @param {Type} type
   * @param {PayloadOf<Type>} payload
   * @param {JobOptions & HttpOptions & { connection?: Connection }} [options]
   * @returns {Promise<Enqueued<ResultOf<Type>>>}
   */
  /**
   * Adds a job with the payload `{}`.
   * @template {JobType} Type
   * @overload
   * @param {Type & ({} extends PayloadOf<Type> ? unknown : never)} type
   * @returns {Promise<Enqueued<ResultOf<Type>>>}
   */
  /**
   * @param {string} type
   * @param {unknown} [payload]
   * @param {JobOptions & CallOptions} [options]
   * @returns {Enqueued | Promise<Enqueued>}
   */
  enqueue(type, payload, options = {}) {
    return inStyleOf(options, () => {
      checkOptions('a job', options)
      const { connection, idempotencyKey, force, signal, ...jobOptions } = options
      const job = new EncodedJob(type, payload, jobOptions)
      if (!('connection' in options)) return this.sendOne(job, options)
      const results = this.#addOnConnection([job], options)
      return Array.isArray(results) ? results[0] : results.then(([result]) => result)
    })
  }

  /**
   * Adds all jobs or none on a better-sqlite3 connection, as part of its open transaction. Returns and throws
   * synchronously.
   * @overload
   * @param {Iterable<NewJob>} jobs
   * @param {{ connection: SynchronousConnection }} options
   * @returns {Enqueued[]}
   */
  /**
   * Adds all jobs or none, through the daemon or, with `connection`, as part of that open transaction.
   * @overload
   * @param {Iterable<NewJob>} jobs
   * @param {HttpOptions & { connection?: Connection }} [options]
   * @returns {Promise<Enqueued[]>}
   */
  /**
   * @param {Iterable<any>} jobs
   * @param {CallOptions} [options]
   * @returns {Enqueued[] | Promise<Enqueued[]>}
   */
  enqueueMany(jobs, options = {}) {
    return inStyleOf(options, () => {
      checkOptions('`enqueueMany`', options, ['connection', 'idempotencyKey', 'force', 'signal'])
      const encoded = [...jobs].map(({ type, payload, ...rest }, index) => new EncodedJob(type, payload, rest, index))
      return 'connection' in options ? this.#addOnConnection(encoded, options) : this.sendMany(encoded, options)
    })
  }

  /**
   * @param {EncodedJob[]} jobs
   * @param {CallOptions} options
   */
  #addOnConnection(jobs, { connection, idempotencyKey, signal }) {
    const driver = driverOf(connection)
    const replace = jobs.some(({ options }) => options.replace) || undefined
    for (const [name, value] of Object.entries({ idempotencyKey, signal, replace })) {
      if (value !== undefined) throw new TypeError(`\`${name}\` needs the daemon: omit either it or \`connection\``)
    }
    validate(jobs)
    return this.insert(jobs, driver)
  }

  /**
   * Sends a job a signal on a better-sqlite3 connection, as part of its open transaction. Returns and throws
   * synchronously.
   * @overload
   * @param {SignalTarget} job
   * @param {string} name
   * @param {unknown} value
   * @param {{ connection: SynchronousConnection }} options
   * @returns {SentSignal}
   */
  /**
   * Sends a job a signal through the daemon or, with `connection`, as part of that open transaction. The signal is
   * stored until the handler calls `waitForSignal`. Sending the same signal again changes nothing.
   *
   * Throws `NotFound`, `JobFinished`, `ConflictingSignal`, `SignalTooLate` or `TooManySignals` if it is rejected.
   * @overload
   * @param {SignalTarget} job its id, or its type and unique key
   * @param {string} name 1 to 128 bytes
   * @param {unknown} [value] up to 256 KiB of JSON; default: `null`
   * @param {{ connection?: Connection }} [options]
   * @returns {Promise<SentSignal>}
   */
  /**
   * @param {SignalTarget} job
   * @param {string} name
   * @param {unknown} [value]
   * @param {{ connection?: any }} [options]
   * @returns {SentSignal | Promise<SentSignal>}
   */
  sendSignal(job, name, value, options = {}) {
    // Otherwise, the connection would be sent as the value, and the signal would bypass the transaction.
    if (isConnection(Object(value).connection)) {
      throw new TypeError('the options were passed as the value: call `sendSignal(job, name, null, options)`')
    }
    return inStyleOf(options, () => {
      checkOptions('`sendSignal`', options, ['connection'])
      const driver = 'connection' in options ? driverOf(options.connection) : undefined
      return this.deliver(new NewSignal(job, name, value), driver)
    })
  }

  // `RecordingClient` overrides the next four methods.

  /**
   * @param {NewSignal} signal
   * @param {Driver | undefined} driver
   * @returns {SentSignal | Promise<SentSignal>}
   * @internal
   */
  deliver(signal, driver) {
    if (driver === undefined) return signalOverHttp(this.api, signal)
    return runScript(driver, this.#queue, (dialect) => sendSignal(dialect, signal))
  }

  /**
   * @param {EncodedJob} job
   * @param {HttpOptions} options
   * @internal
   */
  sendOne(job, options) {
    return this.#enqueuer.one(job, options)
  }

  /**
   * @param {EncodedJob[]} jobs
   * @param {HttpOptions} options
   * @internal
   */
  sendMany(jobs, options) {
    return this.#enqueuer.many(jobs, options)
  }

  /**
   * @param {EncodedJob[]} jobs
   * @param {Driver} driver
   * @returns {Enqueued[] | Promise<Enqueued[]>}
   * @internal
   */
  insert(jobs, driver) {
    return runScript(driver, this.#queue, (dialect) => addJobs(dialect, jobs))
  }

  /**
   * Returns the state of a job. Throws `NotFound` if there is none.
   * @template [Result=any]
   * @overload
   * @param {JobId<Result>} id
   * @returns {Promise<Job<Result | null>>}
   */
  /**
   * If the job can have one of several types, the result is a union of their result types.
   * @template {JobId} Id
   * @overload
   * @param {Id} id
   * @returns {Promise<Job<ResultOfId<Id> | null>>}
   */
  /** @param {JobId} id */
  async get(id) {
    return jobOf(await this.api.get(pathOf(id), isJob))
  }

  /**
   * Waits until a job has completed, and returns it with its `result`. Throws `JobFailed` if it is dead or cancelled,
   * and `WaitTimeout` if it hasn't finished after `timeout`, which is unlimited by default.
   * @template [Result=any]
   * @overload
   * @param {JobId<Result>} id
   * @param {{ timeout?: Duration }} [options]
   * @returns {Promise<Job<Result>>}
   */
  /**
   * If the job can have one of several types, the result is a union of their result types.
   * @template {JobId} Id
   * @overload
   * @param {Id} id
   * @param {{ timeout?: Duration }} [options]
   * @returns {Promise<Job<ResultOfId<Id>>>}
   */
  /**
   * @param {JobId} id
   * @param {{ timeout?: Duration }} [options]
   */
  async wait(id, options = {}) {
    checkOptions('`wait`', options, ['timeout'])
    const giveUp = performance.now() + (options.timeout === undefined ? Infinity : milliseconds(options.timeout))
    while (true) {
      const wait = Math.round(Math.max(0, Math.min(MAX_WAIT, giveUp - performance.now())))
      const request = {
        method: 'GET',
        path: `${pathOf(id)}?wait=${wait}ms`,
        isExpected: isJob,
        transport: this.#longPolls,
      }
      const deadline = performance.now() + wait + this.api.timeout
      const job = jobOf(await this.api.retry(() => this.api.send(request, wait + this.api.timeout), { deadline }))
      if (job.status === 'completed') return job
      if (job.status === 'dead' || job.status === 'cancelled') throw new JobFailed(job)
      if (performance.now() >= giveUp) throw new WaitTimeout(`job ${id} is ${job.status} after ${options.timeout}`)
      // A daemon that is stopping responds immediately.
      await sleep(50)
    }
  }

  /**
   * Cancels a job. If it is running, its handler is asked to stop. Throws `WrongState` if it has finished.
   * @param {string} id
   * @param {{ children?: boolean }} [options] `children` also cancels the unfinished jobs that its handler has enqueued
   *   but isn't waiting for
   */
  async cancel(id, options = {}) {
    checkOptions('`cancel`', options, ['children'])
    const path = `${pathOf(id)}/cancel?${lockTimeoutParameter(this.api.timeout)}`
    await this.api.send({ path, body: JSON.stringify({ children: options.children }), isExpected: isChange })
  }

  /**
   * Retries a failed, dead or cancelled job now. Throws `WrongState` in any other state.
   * @param {string} id
   */
  async retry(id) {
    const path = `${pathOf(id)}/retry?${lockTimeoutParameter(this.api.timeout)}`
    await this.api.send({ path, body: '{}', isExpected: isChange })
  }

  /**
   * Deploys a handler with its settings and secrets, and returns once its code has loaded. `dryRun` checks and loads it
   * without storing it. The request is repeated if a proxy cuts it.
   *
   * Throws `InvalidCode`, `OverCeiling`, `NoSecretKey` or `PreconditionFailed` if the deployment is rejected.
   * @param {string} type
   * @param {string | Uint8Array} source
   * @param {DeployOptions} options
   * @returns {Promise<DeployResult>}
   */
  deploy(type, source, options) {
    return this.#deployments.deploy(type, source, options)
  }

  /**
   * Returns the newest version of a type, with its `source`. Throws `NotFound` if it isn't deployed.
   * @param {string} type
   * @returns {Promise<Deployment>}
   */
  getDeployment(type) {
    return this.#deployments.get(type)
  }

  /**
   * Returns the newest version of each deployed type that the token covers, sorted by type.
   * @returns {Promise<DeployedType[]>}
   */
  listDeployments() {
    return this.#deployments.list()
  }

  /**
   * Returns the latest ten versions of a type, newest first. Throws `NotFound` if it isn't deployed.
   * @param {string} type
   * @returns {Promise<DeployedVersion[]>}
   */
  listVersions(type) {
    return this.#deployments.versions(type)
  }

  /**
   * Deploys an earlier version again, with its settings and secrets. The request is repeated if a proxy cuts it.
   * @param {string} type
   * @param {number} version
   * @param {LoadOptions} [options]
   * @returns {Promise<DeployResult>}
   */
  restoreDeployment(type, version, options = {}) {
    return this.#deployments.restore(type, version, options)
  }

  /**
   * Deletes every version of a type, but not its jobs or schedules. Throws `NotFound` if it isn't deployed.
   * @param {string} type
   * @param {{ ifMatch?: string }} [options] `ifMatch` is the `digest` that the newest version must have
   */
  deleteDeployment(type, options = {}) {
    return this.#deployments.delete(type, options)
  }

  /**
   * Adds or replaces a schedule.
   * @template {JobType} Type
   * @param {string} name
   * @param {Type} type
   * @param {PayloadOf<Type>} payload
   * @param {ScheduleOptions} options
   * @returns {Promise<Schedule>}
   */
  setSchedule(name, type, payload, options) {
    return setSchedule(this.api, name, type, payload, options)
  }

  /**
   * Deletes a schedule, but not the jobs that it has enqueued. Throws `NotFound` if there is none.
   * @param {string} name
   */
  deleteSchedule(name) {
    return deleteSchedule(this.api, name)
  }

  /**
   * Creates or changes a tenant. Throws `NotFound` if there is none and `plan` is omitted.
   *
   * Only the request that creates the tenant returns its `token`. If that response is lost, the retry returns `null`
   * instead: call `rotateTenantToken` to get one.
   * @param {string} name 1 to 40 letters, digits, `_` and `-`
   * @param {TenantOptions} options
   * @returns {Promise<Tenant>}
   */
  setTenant(name, options) {
    return this.#tenants.set(name, options)
  }

  /**
   * Returns a tenant, without its token. Throws `NotFound` if there is none.
   * @param {string} name
   * @returns {Promise<Tenant>}
   */
  getTenant(name) {
    return this.#tenants.get(name)
  }

  /**
   * Returns all tenants, sorted by name.
   * @returns {Promise<Tenant[]>}
   */
  listTenants() {
    return this.#tenants.list()
  }

  /**
   * Revokes a tenant's token, and returns the tenant with a new `token`. The request isn't retried.
   * @param {string} name
   * @returns {Promise<Tenant>}
   */
  rotateTenantToken(name) {
    return this.#tenants.rotateToken(name)
  }

  /**
   * Erases a tenant with everything but its usage. Throws `NotFound` if there is none. The request isn't retried.
   * @param {string} name
   * @param {{ timeout?: Duration }} [options] `timeout` replaces the client's, because erasing can take minutes;
   *   default: 15 min
   */
  deleteTenant(name, options = {}) {
    return this.#tenants.delete(name, options)
  }

  /**
   * Returns what each job type has consumed on each day, sorted by day and then by type.
   * @param {UsageOptions} [options]
   * @returns {Promise<Usage[]>}
   */
  usage(options = {}) {
    return readUsage(this.api, options)
  }

  /**
   * Sends a raw HTTP API request, such as `request('GET', '/v1/jobs?status=dead')`. Returns the JSON of the
   * response, or `null` for a 204.
   * @param {string} method
   * @param {string} path
   * @param {RequestOptions} [options]
   * @returns {Promise<any>}
   */
  async request(method, path, options = {}) {
    checkOptions('`request`', options, ['body', 'headers', 'timeout', 'repeat', 'signal'])
    const { body, headers = {}, timeout = this.api.timeout, repeat = true, signal } = options
    const { pathname, search } = new URL(path, this.url)
    const request = {
      method: method.toUpperCase(),
      path: pathname + search,
      body: body === undefined ? undefined : encode(body, 'body'),
      headers: Object.fromEntries(Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value])),
      isExpected: () => true,
      transport: /[?&]wait=/.test(search) ? this.#longPolls : undefined,
      signal,
    }
    const send = (/** @type {number} */ left) => this.api.send(request, left)
    return (
      (await (repeat ? this.api.retry(send, { deadline: performance.now() + timeout, signal }) : send(timeout))) ?? null
    )
  }
}

/**
 * Calls `write`, and turns what it throws into a rejection unless the caller may be synchronous. A synchronous
 * transaction wouldn't notice a rejection, and would commit without the job or signal.
 * @template Result
 * @param {CallOptions} options
 * @param {() => Result} write
 */
function inStyleOf(options, write) {
  try {
    return write()
  } catch (error) {
    if ('connection' in Object(options) && !isAsynchronous(options.connection)) throw error
    return Promise.reject(error)
  }
}

/** @param {string} id */
const pathOf = (id) => pathTo('jobs', id, 'the id of a job')

/** @param {any} body */
const isJob = (body) => typeof body?.id === 'string' && typeof body.status === 'string'

/** @param {any} body */
const isChange = (body) => body === undefined || typeof body?.id === 'string'

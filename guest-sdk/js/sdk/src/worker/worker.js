import { hostname } from 'node:os'
import { setImmediate, setTimeout as sleep } from 'node:timers/promises'

import { Client } from '../client/client.js'
import { MAX_TIMER, milliseconds } from '../values/duration.js'
import { HandlerHung } from '../errors.js'
import { pauses } from '../client/http/backoff.js'
import { checkOptions } from '../values/options.js'
import { Attempt } from './attempt.js'
import { Claims } from './claims.js'
import { Leases } from './leases.js'
import { redactingLogger } from './redaction.js'
import { isRetryable, Reporter } from './reporter.js'
import { RunningHandlers } from './running-handlers.js'
import { Secrets } from './secrets.js'

/** @import { Handler, JobType } from '../handler/types.js' */
/** @import { Duration } from '../values/duration.js' */

/** @typedef {Record<'info' | 'warn' | 'error', (message: string) => void>} Logger */

/**
 * @typedef {object} WorkerOptions
 * @property {number} [concurrency] the maximum number of concurrent handlers; default: 8
 * @property {string} [name] shown in the dashboard; default: the host name and process id
 * @property {Duration} [grace] how long running jobs may take to finish when the worker stops; default: 30 s
 * @property {Duration} [cancelGrace] how long a handler may keep running after its job has timed out or lost its lease,
 *   before the process exits; default: 10 s
 * @property {Logger} [logger] default: `console`
 * @property {Record<string, string>} [secrets] values by name, which are redacted from logs and errors; a result that
 *   contains one is withheld
 */

const SIGNALS = /** @type {const} */ (['SIGTERM', 'SIGINT'])

/** How long the application has to clean up after `run` has thrown `HandlerHung`, in milliseconds. */
const EXIT_DELAY = 2000

/**
 * Claims jobs and runs up to `concurrency` at once.
 *
 * SIGTERM or SIGINT stops it: running jobs get `grace` to finish, and are then requeued. A second
 * signal ends the grace period.
 */
export class Worker {
  #api
  #concurrency
  #grace
  #cancelGrace
  #logger
  #secrets
  #leases
  /** @type {Map<string, Handler<any>>} */
  #handlers = new Map()
  #stopping = new AbortController()
  #graceOver = new AbortController()
  #hasStarted = false
  /** @type {HandlerHung | undefined} */
  #hung
  /** Called when a handler has returned or was suspended, or a lease has been released. */
  #onChange = () => {}

  /**
   * @param {Client} client
   * @param {WorkerOptions} [options]
   * @throws {TypeError} if an option is unknown or invalid
   */
  constructor(client, options = {}) {
    if (!(client instanceof Client)) throw new TypeError('a worker needs a client: call `new Worker(new Client())`')
    checkOptions('a worker', options, ['concurrency', 'name', 'grace', 'cancelGrace', 'logger', 'secrets'])
    const { concurrency = 8, name, grace = '30s', cancelGrace = '10s', logger = console, secrets = {} } = options
    if (!(concurrency >= 1) || Math.floor(concurrency) !== concurrency) {
      throw new TypeError(`concurrency is ${JSON.stringify(concurrency)}: expected an integer of at least 1`)
    }
    if (![logger?.info, logger?.warn, logger?.error].every((method) => typeof method === 'function')) {
      throw new TypeError('the logger needs the methods `info`, `warn` and `error`')
    }
    if (Object(secrets) !== secrets || !Object.values(secrets).every((value) => typeof value === 'string')) {
      throw new TypeError('`secrets` is invalid: expected an object with a string for each name')
    }
    this.name = name ?? `${hostname()}-${process.pid}`
    this.#api = client.api
    this.#concurrency = concurrency
    this.#grace = Math.min(milliseconds(grace), MAX_TIMER)
    this.#cancelGrace = milliseconds(cancelGrace)
    this.#secrets = new Secrets(secrets)
    this.#logger = redactingLogger(this.#secrets, logger)
    this.#leases = new Leases(client.api, this.#logger)
  }

  /**
   * Registers the handler for a job type. Its return value is stored as the job's result.
   * @param {JobType} type
   * @param {Handler<any>} handler the same function as a handler's file exports: `(payload, ctx) => result`
   */
  handle(type, handler) {
    if (typeof type !== 'string' || typeof handler !== 'function') {
      throw new TypeError('expected a job type and a function: call `worker.handle(type, (payload, ctx) => …)`')
    }
    this.#handlers.set(type, handler)
    return this
  }

  /**
   * Runs until stopped, and only once. A handler that ignores `ctx.signal` can keep the process alive after
   * that; `process.exit()` ends it.
   *
   * Throws if the daemon refuses the token or, at startup, all job types. If a handler hangs, the worker stops and
   * throws `HandlerHung`, and two seconds later the process exits with code 1.
   */
  async run() {
    if (this.#handlers.size === 0) throw new TypeError('the worker has no handlers: call `worker.handle(TYPE, …)`')
    if (this.#hasStarted) throw new TypeError('a worker runs only once: create another one')
    this.#hasStarted = true
    const stop = () => this.stop()
    for (const signal of SIGNALS) process.on(signal, stop)
    this.#logger.info(`${this.name} works on ${[...this.#handlers.keys()].join(', ')}`)
    const running = new RunningHandlers(this.#cancelGrace, (attempt) => this.#onHung(attempt), this.#logger)
    try {
      await this.#claim(running)
    } finally {
      this.#stopping.abort()
      await this.#drain()
      await running.close()
      for (const signal of SIGNALS) process.off(signal, stop)
      if (this.#hung) setTimeout(() => process.exit(1), EXIT_DELAY).unref()
    }
    if (this.#hung) throw this.#hung
  }

  /** Stops the worker, as SIGTERM does. */
  stop() {
    if (this.#stopping.signal.aborted) {
      this.#graceOver.abort()
    } else {
      this.#logger.info(`${this.name} is stopping`)
      this.#stopping.abort()
    }
  }

  /**
   * Claims as many jobs as there are free slots, as soon as there is one.
   * @param {RunningHandlers} running
   */
  async #claim(running) {
    const { signal } = this.#stopping
    const claims = new Claims(this.#api, this.name, this.#logger)
    const reporter = new Reporter(this.#api, this.#logger, signal, this.#secrets)
    // A slot is free once its handler has returned, but a crash would repeat every job that isn't reported yet.
    const freeSlots = () => Math.min(this.#concurrency - running.usedSlots, 2 * this.#concurrency - this.#leases.size)
    /** @param {Attempt} attempt */
    const onSuspended = (attempt) => {
      running.freeSlot(attempt)
      this.#onChange()
    }
    let delays
    while (true) {
      await this.#until(() => freeSlots() > 0, signal)
      // Handlers that are about to return free their slots for the same claim.
      await setImmediate()
      if (signal.aborted) return
      try {
        const jobs = await claims.next([...this.#handlers.keys()], freeSlots(), signal)
        const attempts = jobs.map((job) => new Attempt(job, reporter, onSuspended, this.#logger))
        running.add(attempts)
        attempts.forEach((attempt, index) => this.#work(attempt, jobs[index].type, running))
        delays = undefined
      } catch (error) {
        if (signal.aborted) return
        if (!isRetryable(error)) throw error
        this.#logger.warn(`claiming jobs failed, retrying: ${error.message}`)
        await sleep((delays ??= pauses(5000)).next().value, undefined, { signal }).catch(() => {})
      }
    }
  }

  /**
   * @param {Attempt} attempt
   * @param {string} type one of those that were claimed
   * @param {RunningHandlers} running
   */
  async #work(attempt, type, running) {
    this.#leases.add(attempt)
    const report = await attempt.run(/** @type {Handler} */ (this.#handlers.get(type)))
    running.delete(attempt)
    this.#onChange()
    try {
      await attempt.aborting
      if (attempt.cancelled) return this.#logger.info(`${attempt.label} has ended: ${attempt.cancelled}`)
      const error = (await attempt.report(report)) ?? report.error
      if (error !== undefined) this.#logger.warn(`${attempt.label} has failed: ${error}`)
    } catch (error) {
      this.#logger.warn(`the outcome of ${attempt.label} may not have been recorded: ${error}`)
    } finally {
      this.#release(attempt)
    }
  }

  /** @param {Attempt} attempt */
  #onHung(attempt) {
    const message =
      `${attempt.label} has hung: its handler is still running ${this.#cancelGrace / 1000} s after the end of its ` +
      `attempt (${attempt.cancelled}). Pass \`ctx.signal\` to whatever it awaits`
    this.#logger.error(`${message}. ${this.name} is stopping, so that it can be restarted`)
    this.#hung ??= new HandlerHung(message)
    process.exitCode = 1
    this.#stopping.abort()
    this.#release(attempt)
  }

  /** @param {Attempt} attempt */
  #release(attempt) {
    this.#leases.delete(attempt)
    this.#onChange()
  }

  /** Lets running jobs finish, and hands back those that don't. */
  async #drain() {
    const timer = setTimeout(() => this.#graceOver.abort(), this.#grace)
    await this.#until(() => this.#leases.size === 0, this.#graceOver.signal)
    clearTimeout(timer)
    const active = () => this.#leases.held().filter((attempt) => !attempt.cancelled)
    // Handing back a job whose report is still being retried would repeat its work.
    const requeued = active().map((attempt) => attempt.hasReturned || this.#requeue(attempt))
    const reported = this.#until(
      () => !active().some((attempt) => attempt.hasReturned),
      AbortSignal.timeout(Math.min(Math.max(1000, this.#api.timeout), MAX_TIMER)),
    )
    await Promise.all([...requeued, reported])
    for (const attempt of active()) attempt.cancel('stopping')
  }

  /** @param {Attempt} attempt */
  async #requeue(attempt) {
    this.#logger.warn(`${attempt.label} hasn't finished, and is handed back`)
    await this.#api.retry(() => attempt.requeue()).catch((error) => this.#logger.warn(`${attempt.label}: ${error}`))
    attempt.cancel('stopping')
  }

  /**
   * Waits until `holds` returns true, or `signal` is aborted.
   * @param {() => boolean} holds
   * @param {AbortSignal} signal
   */
  async #until(holds, signal) {
    while (!holds() && !signal.aborted) {
      await new Promise((resolve) => {
        this.#onChange = () => resolve(undefined)
        signal.addEventListener('abort', this.#onChange)
      })
      signal.removeEventListener('abort', this.#onChange)
    }
  }
}

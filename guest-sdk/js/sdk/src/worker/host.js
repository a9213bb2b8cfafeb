// The `Host` of a handler in a worker, on the daemon's HTTP API.

import { hash, randomUUID } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'

import { ApiError, DatabaseLocked, LeaseLost } from '../errors.js'
import { Misuse } from '../handler/answers.js'
import { isForSignal } from '../handler/host.js'
import { jsonArray } from '../values/json.js'
import { isRefusedStep } from './reporter.js'

/** @import { Host, WaitRequest } from '../handler/host.js' */
/** @import { Attempt } from './attempt.js' */
/** @import { Secrets } from './secrets.js' */

/**
 * A job that a handler has enqueued. The worker chooses its id, so that a step can return it before it is added.
 * @typedef {{ id: string, json: string }} FollowUp
 */

export class HttpHost {
  #claimed
  #startedAt = Date.now()
  #attempt
  #secrets
  /** The outcomes that earlier attempts have stored, by name. @type {Map<string, any>} */
  #stored = new Map()
  /** How many jobs of each type were enqueued outside every step. @type {Map<string, number>} */
  #outsideSteps = new Map()
  /** The answers of `patched`, cached because the daemon stores only `true`. @type {Map<string, boolean>} */
  #patches = new Map()
  /** The jobs that the latest try of each step has enqueued. @type {Map<string, FollowUp[]>} */
  #jobsOfSteps = new Map()
  /** The ids of the follow-up jobs that haven't been added. @type {Set<string>} */
  #uncommitted = new Set()
  /** Whether the worker was stopping when a step or a wait last ended. The daemon then begins no more steps. */
  #isStopping = false
  /** The steps and waits that were called after a job was enqueued outside every step. @type {Set<string>} */
  #reachedAfterFollowUps = new Set()
  /** The steps and waits that the handler has called. @type {string[]} */
  reached = []
  /** The jobs to add when the attempt completes. @type {FollowUp[]} */
  followUps = []
  /** Why the result isn't sent. @type {string | undefined} */
  withheld

  /**
   * @param {any} claimed a job of a claim
   * @param {Attempt} attempt
   * @param {Secrets} secrets
   */
  constructor(claimed, attempt, secrets) {
    this.#secrets = secrets
    this.#claimed = claimed
    this.#attempt = attempt
    this.job = { id: claimed.id, type: claimed.type, attempt: claimed.attempt, maxAttempts: claimed.max_attempts }
  }

  details() {
    return {
      enqueuedAt: new Date(this.#claimed.created_at),
      scheduledAt: new Date(this.#claimed.scheduled_at),
      startedAt: new Date(this.#startedAt),
      timeoutMs: this.#claimed.timeout_ms,
      memoryLimit: undefined,
      fuelLimit: undefined,
      traceparent: this.#claimed.traceparent ?? undefined,
    }
  }

  signal() {
    return this.#attempt.signal
  }

  remainingMs() {
    return Math.max(0, Math.floor(this.#attempt.deadline - performance.now()))
  }

  isCancelled() {
    return this.#attempt.cancelled !== undefined
  }

  /** @type {Host['log']} */
  log(level, message) {
    this.#attempt.updates.log(level, message)
  }

  /** @type {Host['progress']} */
  progress(percent, message) {
    this.#attempt.updates.progress(percent, message.toWellFormed())
  }

  /** @type {Host['enqueue']} */
  enqueue(step, { type, json }) {
    const secret = this.#secrets.foundIn(json)
    if (secret !== undefined) {
      throw new Error(
        `the type, payload, key or options of the follow-up job contain the secret ${secret}, which must not be ` +
          `stored; grant the secret to \`${this.#secrets.redact(type)}\` as well`,
      )
    }
    const id = step === undefined ? this.#nextStableId(type) : uuidV7(Date.now(), randomUUID())
    const job = { id, json: `{"id":"${id}",${json.slice(1)}` }
    if (step !== undefined) {
      this.#jobsOfSteps.get(step)?.push(job)
    } else if (this.#attempt.hasReturned) {
      throw new Misuse('a job was enqueued after its handler had returned; await everything that the handler starts')
    } else {
      this.followUps.push(job)
    }
    this.#uncommitted.add(id)
    return id
  }

  /**
   * Returns an id that is the same in every attempt. A step may pass it on, although only the last attempt adds the job.
   * @param {string} type
   */
  #nextStableId(type) {
    const number = this.#outsideSteps.get(type) ?? 0
    this.#outsideSteps.set(type, number + 1)
    return uuidV7(new Date(this.#claimed.created_at).getTime(), hash('sha256', `${type} ${number} ${this.job.id}`))
  }

  /** @type {Host['withholdResult']} */
  withholdResult(reason) {
    this.withheld = reason
  }

  async history() {
    if (!this.#claimed.has_steps) return []
    const { names, outcomes } = await this.#request('history', '', "the job's steps can't be read")
    for (const outcome of outcomes) this.#stored.set(outcome.name, outcome)
    return names
  }

  /** @type {Host['reach']} */
  reach(names) {
    this.reached.push(...names)
    if (this.followUps.length > 0) for (const name of names) this.#reachedAfterFollowUps.add(name)
  }

  /** @type {Host['begin']} */
  async begin(name, parent, once) {
    this.#refuseSecret(`step \`${name}\``, 'name', name)
    const { kind, value, failure } = this.#stored.get(name) ?? {}
    if (kind === 'step') return failure ? { state: 'failed', failure } : { state: 'finished', value }
    this.#jobsOfSteps.set(name, [])
    const fields = members({ name, parent, once, reached: this.reached, stopping: this.#isStopping })
    return this.#request('begin', fields, `step \`${name}\` was refused`)
  }

  /** @type {Host['finish']} */
  async finish(name, json) {
    this.#refuseSecret(`step \`${name}\``, 'value', json)
    const jobs = this.#jobsOfSteps.get(name) ?? []
    const fields = `${members({ name, reached: this.reached })},"value":${json},"enqueue":${jsonArray(jobs)}`
    // After a database outage the daemon accepts a late value, which keeps the step from running again.
    const request = this.#attempt.request('step/finish', fields, { outlastsTimeout: true })
    await this.#explainErrors(request, `step \`${name}\` has run, but its value can't be stored`)
    for (const { id } of jobs) this.#uncommitted.delete(id)
    this.#noteEnd()
  }

  /** @type {Host['fail']} */
  async fail(name, request) {
    const fields = members({ name, ...request })
    const { failure } = await this.#request('fail', fields, `the failure of step \`${name}\` can't be stored`)
    this.#noteEnd()
    return failure
  }

  /** @type {Host['patched']} */
  async patched(id, parent, retired) {
    this.#refuseSecret(`the patch \`${id}\``, 'name', id)
    const known = this.#patches.get(id)
    if (known !== undefined) return known
    const fields = members({ id, parent, retired, reached: this.reached })
    const { patched } = await this.#request('patched', fields, `the patch \`${id}\` was refused`)
    this.#patches.set(id, patched)
    return patched
  }

  /** @type {Host['first']} */
  async first(waits, suspends) {
    for (const { name, ids } of waits) {
      this.#refuseSecret(`the wait \`${name}\``, 'name', name)
      this.#checkCommitted(name, ids)
    }
    const [{ name }] = waits
    const stored = this.#stored.get(name)
    if (waits.length === 1 && stored !== undefined && isOutcomeOf(waits[0], stored)) return { index: 0, ...stored }
    const problem = `the wait \`${name}\` was refused`
    if (suspends) await this.#explainErrors(this.#attempt.flushAll(), problem)
    const followsEnqueue = waits.some((wait) => isForSignal(wait) && this.#reachedAfterFollowUps.has(wait.name))
    const state = { reached: this.reached, stopping: this.#isStopping, follows_enqueue: followsEnqueue }
    const response = await this.#request('wait-for-first', members({ waits, poll: !suspends, ...state }), problem)
    if (typeof response.index === 'number') this.#noteEnd()
    if (!response.suspended) return response
    this.#attempt.cancel('suspended')
    throw this.#attempt.signal.reason
  }

  /** @type {Host['abort']} */
  abort(message) {
    this.#attempt.abort(message)
    return this.#attempt.signal.reason
  }

  /**
   * A replay needs names and values as they were, so they can't be redacted.
   * @param {string} subject
   * @param {'name' | 'value'} part
   * @param {string} text
   */
  #refuseSecret(subject, part, text) {
    const secret = this.#secrets.foundIn(text)
    if (secret === undefined) return
    throw this.abort(`${subject} was refused: its ${part} contains the secret ${secret}, which must not be stored`)
  }

  /** Called when a step or a wait has ended, so that the steps that it makes ready begin together or not at all. */
  #noteEnd() {
    this.#isStopping = this.#attempt.isWorkerStopping()
  }

  /**
   * @param {string} name of a wait
   * @param {string[] | undefined} ids
   */
  #checkCommitted(name, ids) {
    const uncommitted = ids?.find((id) => this.#uncommitted.has(id))
    if (uncommitted === undefined) return
    throw this.abort(
      `\`${name}\` can't wait for job ${uncommitted}, which isn't committed yet; ` +
        'enqueue it inside a step, and wait for it after that step has finished',
    )
  }

  /**
   * @param {string} action the path below `/v1/work/step`
   * @param {string} fields
   * @param {string} problem what it means if the request fails
   */
  #request(action, fields, problem) {
    return this.#explainErrors(this.#attempt.request(`step/${action}`, fields), problem)
  }

  /**
   * Resolves to the response, or rejects with the error with which the handler unwinds.
   * @param {Promise<any>} request
   * @param {string} problem
   */
  async #explainErrors(request, problem) {
    try {
      return await request
    } catch (error) {
      // The request isn't repeated, because the lock may belong to a transaction that only unwinding rolls back.
      if (error instanceof DatabaseLocked) throw locked(problem)
      if (error instanceof LeaseLost) this.#attempt.cancel('lost')
      else if (error instanceof ApiError && isRefusedStep(error)) this.#attempt.onRefused(error.detail)
      else if (!this.#attempt.cancelled) this.abort(`${problem}: ${/** @type {Error} */ (error).message}`)
      throw this.#attempt.signal.reason
    }
  }
}

/**
 * Whether a stored outcome fits a wait. If it doesn't, the daemon has to report that the replay has left its history.
 * @param {WaitRequest} wait
 * @param {{ kind: string, jobs: { id: string }[] }} outcome
 */
function isOutcomeOf(wait, { kind, jobs }) {
  if (kind === 'sleep') return wait.for_ms !== undefined
  if (kind === 'signal') return isForSignal(wait)
  const ids = jobs.map(({ id }) => id)
  return kind === 'jobs' && isDeepStrictEqual(wait.ids, ids)
}

/**
 * A UUID that starts with the time, like those that the daemon generates.
 * @param {number} ms
 * @param {string} random hexadecimal digits, of which the first 20 are used
 */
function uuidV7(ms, random) {
  const bytes = Buffer.from(ms.toString(16).padStart(12, '0') + random.replaceAll('-', '').slice(0, 20), 'hex')
  bytes[6] = 0x70 | (bytes[6] & 0x0f)
  bytes[8] = 0x80 | (bytes[8] & 0x3f)
  return bytes.toString('hex').replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}

/**
 * Returns the members of an object as JSON, without the braces.
 * @param {object} fields
 */
const members = (fields) => JSON.stringify(fields).slice(1, -1)

/** @param {string} problem */
const locked = (problem) =>
  new DatabaseLocked(503, {
    code: 'database_locked',
    detail: `${problem}: a connection, possibly the handler's own, holds SQLite's write lock`,
    hint: "commit or roll back before a step, sleep or wait, and before a step's function returns",
  })

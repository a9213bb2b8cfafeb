import { ApiError, DatabaseLocked, LeaseLost } from '../errors.js'
import { jsonArray } from '../json.js'
import { DIALECT } from './dialect.js'
import { Fatal } from './outcomes.js'
import { isRefusedStep } from './reporter.js'
import { Workflow } from './workflow/workflow.js'

/** @import { Attempt } from './attempt.js' */
/** @import { FollowUp } from './follow-up.js' */
/** @import { Host } from './workflow/environment.js' */

/** The steps, waits and follow-up jobs of one attempt. This is the `Host` of its workflow. */
export class Steps {
  #attempt
  /** The steps whose outcomes earlier attempts have stored. @type {Set<string>} */
  #stored = new Set()
  /** The answers of `patched`, cached because the daemon stores only `true`. @type {Map<string, boolean>} */
  #patches = new Map()
  /** The jobs that the latest try of each step has enqueued. @type {Map<string, FollowUp[]>} */
  #jobsOfSteps = new Map()
  /** The ids of the follow-up jobs that haven't been added. @type {Set<string>} */
  #uncommitted = new Set()
  /** The steps and waits that the handler has called. @type {string[]} */
  reached = []
  /** The jobs to add when the attempt completes. @type {FollowUp[]} */
  followUps = []

  /** @param {Attempt} attempt */
  constructor(attempt) {
    this.#attempt = attempt
    this.workflow = new Workflow(this, attempt.loop, DIALECT)
  }

  /** @param {FollowUp} job */
  enqueue(job) {
    const step = this.workflow.owner()
    if (step !== undefined) {
      this.#jobsOfSteps.get(step)?.push(job)
    } else if (this.#attempt.hasReturned) {
      throw new Fatal('a job was enqueued after its handler had returned; await everything that the handler starts')
    } else {
      this.followUps.push(job)
    }
    this.#uncommitted.add(job.id)
  }

  async history() {
    if (!this.#attempt.hasSteps) return []
    const { names } = await this.#request('history', '', "the job's steps can't be read")
    this.#stored = new Set(names)
    return names
  }

  /** @type {Host['reach']} */
  reach(names) {
    this.reached.push(...names)
  }

  /** @type {Host['begin']} */
  begin(name, parent, once) {
    this.#jobsOfSteps.set(name, [])
    const fields = members({ name, parent, once, reached: this.#reachedUnlessStored(name) })
    return this.#request('begin', fields, `step \`${name}\` was refused`)
  }

  /** @type {Host['finish']} */
  async finish(name, json) {
    const jobs = this.#jobsOfSteps.get(name) ?? []
    const fields = `${members({ name, reached: this.reached })},"value":${json},"enqueue":${jsonArray(jobs)}`
    // After a database outage the daemon accepts a late value, which keeps the step from running again.
    const request = this.#attempt.request('step/finish', fields, { outlastsTimeout: true })
    await this.#explainErrors(request, `step \`${name}\` has run, but its value can't be stored`)
    for (const { id } of jobs) this.#uncommitted.delete(id)
  }

  /** @type {Host['fail']} */
  async fail(name, request) {
    const fields = members({ name, ...request })
    const { failure } = await this.#request('fail', fields, `the failure of step \`${name}\` can't be stored`)
    return failure
  }

  /** @type {Host['patched']} */
  async patched(id, parent) {
    const known = this.#patches.get(id)
    if (known !== undefined) return known
    const fields = members({ id, parent, reached: this.reached })
    const { patched } = await this.#request('patched', fields, `the patch \`${id}\` was refused`)
    this.#patches.set(id, patched)
    return patched
  }

  /** @type {Host['first']} */
  async first(waits, suspends) {
    for (const { name, ids } of waits) this.#checkCommitted(name, ids)
    const [{ name }] = waits
    const problem = `the wait \`${name}\` was refused`
    if (suspends) await this.#explainErrors(this.#attempt.flushAll(), problem)
    const reached = waits.length === 1 ? this.#reachedUnlessStored(name) : this.reached
    const response = await this.#request('wait-for-first', members({ waits, poll: !suspends, reached }), problem)
    if (!response.suspended) return response
    this.#attempt.cancel('suspended')
    throw this.#attempt.signal.reason
  }

  /** @type {Host['abort']} */
  abort(message) {
    this.#attempt.abort(message)
    return this.#attempt.signal.reason
  }

  /** @type {Host['warn']} */
  warn(message) {
    this.#attempt.updates.log('warn', message)
  }

  /**
   * The daemon doesn't check a replayed step, so its request can omit this list, which grows with every step.
   * @param {string} name
   */
  #reachedUnlessStored(name) {
    return this.#stored.has(name) ? undefined : this.reached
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

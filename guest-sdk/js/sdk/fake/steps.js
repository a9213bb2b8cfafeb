// The steps and follow-up jobs of a fake host.

import { isDeepStrictEqual } from 'node:util'
import { snooze } from '../attempt/answers.js'
import { parseJson, stringifyJson } from '../attempt/json.js'

const MAX_NAME_BYTES = 128
const MAX_VALUE_BYTES = 256 << 10

/** The snooze of a wait that has no deadline. */
const INDEFINITELY = '366d'

const stepError = (tag, val) => Object.assign(new Error(tag), { payload: { tag, val } })

/** Stores steps and follow-up jobs. It implements the functions of wit/handler.wit that concern them. */
export class FakeStore {
  /** The jobs of finished steps, and those of the attempt itself. */
  followUps = []
  #ofAttempt = new Set()
  /** The jobs of each step that has begun in this attempt, until it finishes. */
  #begun = new Map()
  #ids = new Map()
  #options
  #events
  #end

  /** @param end ends the attempt with an outcome, and doesn't return */
  constructor(options, earlierSteps, events, end) {
    /** For each step, its value once it has finished, and how many attempts began it without finishing. */
    this.steps = structuredClone(earlierSteps)
    this.#options = options
    this.#events = events
    this.#end = end
  }

  begin(name) {
    this.#checkName(name)
    this.#begun.set(name, [])
    const { value, interrupted } = this.steps[name] ?? { interrupted: 0 }
    if (value !== undefined) return { value: Buffer.from(stringifyJson(value)), interrupted: 0 }
    this.steps[name] = { interrupted: interrupted + 1 }
    return { value: null, interrupted }
  }

  finish(name, value) {
    if (value.length > MAX_VALUE_BYTES) throw stepError('too-large', MAX_VALUE_BYTES)
    this.#commit(name, parseJson(Buffer.from(value).toString()))
  }

  forget(name) {
    this.#begun.delete(name)
    delete this.steps[name]
  }

  sleep(name, durationMs) {
    const now = this.#now()
    if (this.begin(name).value === null) this.finish(name, Buffer.from(String(now + Number(durationMs))))
    const left = this.steps[name].value - now
    if (left > 0) this.#end(snooze(left))
  }

  waitForSignal(name, timeoutMs) {
    this.#checkName(name)
    const now = this.#now()
    const { value: stored, until = now + Number(timeoutMs ?? Infinity) } = this.steps[name] ?? {}
    if (stored !== undefined && stored !== 'timed_out' && stored?.signal === undefined) {
      throw stepError('invalid', 'an earlier attempt used this name for another kind of step')
    }
    const outcome = stored ?? this.#events.signalOutcome(name, until - now)
    this.#settle(name, outcome, until === Infinity ? INDEFINITELY : until - now, until)
    return outcome === 'timed_out' ? null : stringifyJson(outcome.signal)
  }

  waitForJobs(name, ids) {
    this.#checkName(name)
    const stored = this.steps[name]?.value
    const storedIds = stored?.jobs?.map?.(({ id }) => id)
    if (stored !== undefined && !isDeepStrictEqual(storedIds, ids)) {
      throw stepError('invalid', 'an earlier attempt used this name for other jobs, or for another kind of step')
    }
    const refusal = stored === undefined ? this.#events.refusal(ids) : undefined
    if (refusal !== undefined) throw stepError('invalid', refusal)
    const outcome = stored ?? this.#events.jobsOutcome(ids)
    this.#settle(name, outcome, INDEFINITELY)
    return outcome.jobs.map((job) => ({ ...job, result: stringifyJson(job.result) }))
  }

  enqueueIn(step, { jobType, payload, priority, delayMs, maxAttempts, uniqueKey }, json) {
    const others = Object.entries(JSON.parse(json)).map(([name, value]) => [camelCase(name), value])
    const fields = Object.entries({
      in: delayMs === null ? null : Number(delayMs),
      priority,
      maxAttempts,
      key: uniqueKey,
    })
    const options = Object.fromEntries([...fields, ...others].filter(([, value]) => value !== null))
    const job = { type: jobType, payload: parseJson(payload), ...options }
    if (step === null) this.#ofAttempt.add(job)
    ;(step === null ? this.followUps : this.#begun.get(step)).push(job)
    this.#ids.set(job, this.#events.addJob())
    return this.#ids.get(job)
  }

  followUpIds() {
    return this.followUps.map((job) => this.#ids.get(job))
  }

  /** Drops the jobs that were enqueued outside steps, as the host does unless the attempt completes. */
  rollBack() {
    this.followUps.splice(0, Infinity, ...this.followUps.filter((job) => !this.#ofAttempt.has(job)))
  }

  #now() {
    return this.#options.startedAt?.getTime() ?? Date.now()
  }

  #checkName(name) {
    const bytes = Buffer.byteLength(name)
    if (bytes === 0 || bytes > MAX_NAME_BYTES) {
      throw stepError('invalid', `its name has ${bytes} bytes, not 1 to ${MAX_NAME_BYTES}`)
    }
    if (this.#begun.has(name)) throw stepError('duplicate')
  }

  /** Stores the outcome of a wait. Without one, records its deadline and snoozes for `delay`. */
  #settle(name, outcome, delay, until) {
    this.#begun.set(name, [])
    if (outcome === undefined) {
      this.steps[name] = { interrupted: 0, until }
      this.#end(snooze(delay))
    }
    if (this.steps[name]?.value === undefined) this.#commit(name, outcome)
  }

  #commit(name, value) {
    if (this.#options.crashIn === name) this.#end({ tag: 'crashed', val: `crashed before step \`${name}\` was stored` })
    this.steps[name] = { value, interrupted: 0 }
    for (const job of this.#begun.get(name)) {
      this.followUps.push(job)
      this.#events.commitJob(this.#ids.get(job))
    }
    if (this.#options.crashAfter === name) {
      this.#end({ tag: 'crashed', val: `crashed after step \`${name}\` was stored` })
    }
  }
}

const camelCase = (name) => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase())

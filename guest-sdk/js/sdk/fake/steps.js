// The steps and follow-up jobs of a fake host.

import { isDeepStrictEqual } from 'node:util'
import { snooze } from '../attempt/answers.js'
import { parseJson, stringifyJson } from '../attempt/json.js'

const MAX_NAME_BYTES = 128
const MAX_VALUE_BYTES = 512 << 10

/** The snooze of a wait that has no deadline. */
const INDEFINITELY = 366 * 86_400_000

/** How long a busy handler waits before it asks about its waits again. Nothing changes during an attempt. */
const POLL_MS = 250

const stepError = (tag, val) => Object.assign(new Error(tag), { payload: { tag, val } })

/** Stores steps and follow-up jobs. It implements the functions of wit/handler.wit that concern them. */
export class FakeStore {
  /** The jobs of finished steps, and those of the attempt itself. */
  followUps = []
  #ofAttempt = new Set()
  /** The jobs of each step that has begun in this attempt, until it finishes. */
  #begun = new Map()
  #ids = new Map()
  /** The steps that have failed in this attempt, and that the handler hasn't moved past. */
  #uncaught = new Set()
  #history
  #options
  #events
  #end

  /**
   * @param earlier the store of the previous attempt, if any
   * @param end ends the attempt with an outcome, and doesn't return
   */
  constructor(options, earlierSteps, earlier, events, end) {
    /** For each step, its value or its failure, and how many attempts began it without finishing. */
    this.steps = structuredClone(earlierSteps)
    this.#history = new Set(earlier?.#history)
    this.#options = options
    this.#events = events
    this.#end = end
  }

  history() {
    const isReplayed = (step) => step?.value !== undefined || step?.failure?.caughtBy !== undefined
    return [...this.#history].filter((name) => isReplayed(this.steps[name]))
  }

  start(name) {
    checkName(name)
    const { value, failure, interrupted } = this.steps[name] ?? { interrupted: 0 }
    if (value !== undefined) return { value: Buffer.from(stringifyJson(value)) }
    if (failure?.caughtBy !== undefined) return { failure }
    this.#begun.set(name, [])
    this.steps[name] = { interrupted: interrupted + 1 }
    this.#catchFailures(name)
    return { interrupted }
  }

  end(name, { value, message, details }, isOrdered) {
    if (value?.length > MAX_VALUE_BYTES) throw stepError('too-large', MAX_VALUE_BYTES)
    const interrupted = this.steps[name]?.interrupted ?? 0
    if (value === undefined) this.#uncaught.add(name)
    const stored = value && { value: parseJson(Buffer.from(value).toString()), interrupted: 0 }
    this.#commit(name, stored ?? { failure: { message, details }, interrupted }, isOrdered)
  }

  retry(name) {
    delete this.steps[name]?.failure
  }

  forget(name) {
    this.#begun.delete(name)
    delete this.steps[name]
  }

  /** Of the waits that are over, a stored one comes first, then signals and jobs in their order, and then deadlines. */
  first(waits, suspends) {
    for (const wait of waits) this.#checkWait(wait)
    const turn = ({ name }) => [...this.#history].indexOf(name)
    const [stored] = waits.filter(({ name }) => this.steps[name]?.value !== undefined).sort((a, b) => turn(a) - turn(b))
    if (stored !== undefined) return this.#reply(waits, stored)

    const now = this.#now()
    for (const { name, for_ms, timeout_ms } of waits.filter(({ name }) => this.steps[name]?.until === undefined)) {
      this.steps[name] = { interrupted: 0, until: now + (for_ms ?? timeout_ms ?? Infinity) }
      this.#catchFailures(name)
    }
    const left = ({ name }) => this.steps[name].until - now
    const byDeadline = waits.toSorted((a, b) => left(a) - left(b) || 0)
    const winner = waits.find((wait) => this.#outcome(wait, Math.max(left(wait), 1)) !== undefined) ?? byDeadline[0]
    const value = this.#outcome(winner, left(winner))
    if (value !== undefined) {
      this.#commit(winner.name, { value, interrupted: 0 }, true)
      return this.#reply(waits, winner)
    }
    if (!suspends) return { pollInMs: POLL_MS }
    this.#catchFailures(waits[0].name)
    return this.#end(snooze(Math.min(left(byDeadline[0]), INDEFINITELY)))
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

  #checkWait({ name, for_ms, ids }) {
    checkName(name)
    const stored = this.steps[name]?.value
    if (stored === undefined) {
      const refusal = ids && this.#events.refusal(ids)
      if (refusal !== undefined) throw stepError('invalid', refusal)
    } else if (ids !== undefined) {
      const storedIds = stored?.jobs?.map?.(({ id }) => id)
      if (isDeepStrictEqual(storedIds, ids)) return
      throw stepError('invalid', 'an earlier attempt used this name for other jobs, or for another kind of step')
    } else if (for_ms === undefined ? stored !== 'timed_out' && stored?.signal === undefined : typeof stored !== 'number') {
      throw stepError('invalid', 'an earlier attempt used this name for another kind of step')
    }
  }

  /** The step value of a wait, or undefined if it isn't over. */
  #outcome({ name, for_ms, ids }, leftMs) {
    if (for_ms !== undefined) return leftMs <= 0 ? this.steps[name].until : undefined
    return ids === undefined ? this.#events.signalOutcome(name, leftMs) : this.#events.jobsOutcome(ids)
  }

  #reply(waits, wait) {
    const { signal, jobs } = this.steps[wait.name].value
    const value = signal === undefined ? null : stringifyJson(signal)
    const finished = jobs?.map((job) => ({ ...job, result: stringifyJson(job.result) }))
    return { index: waits.indexOf(wait), outcome: { value, jobs: finished } }
  }

  #catchFailures(caughtBy) {
    for (const name of this.#uncaught) {
      if (this.steps[name]?.failure !== undefined) this.steps[name].failure.caughtBy = caughtBy
    }
    this.#uncaught.clear()
  }

  #commit(name, step, isOrdered) {
    if (this.#options.crashIn === name) this.#end({ tag: 'crashed', val: `crashed before step \`${name}\` was stored` })
    this.steps[name] = step
    this.#history.delete(name)
    if (isOrdered) this.#history.add(name)
    for (const job of (step.failure === undefined && this.#begun.get(name)) || []) {
      this.followUps.push(job)
      this.#events.commitJob(this.#ids.get(job))
    }
    if (this.#options.crashAfter === name) {
      this.#end({ tag: 'crashed', val: `crashed after step \`${name}\` was stored` })
    }
  }
}

function checkName(name) {
  const bytes = Buffer.byteLength(name)
  if (bytes === 0 || bytes > MAX_NAME_BYTES) {
    throw stepError('invalid', `its name has ${bytes} bytes, not 1 to ${MAX_NAME_BYTES}`)
  }
}

const camelCase = (name) => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase())

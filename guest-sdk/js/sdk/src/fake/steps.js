// The steps and waits of a fake host: the interface `workflow` of wit/handler.wit.
// @ts-nocheck

import { isDeepStrictEqual } from 'node:util'
import { fatal, retry, snooze } from '../handler/answers.js'
import { isForSignal } from '../handler/host.js'
import { milliseconds } from '../values/duration.js'
import { decode, encode } from '../values/json.js'

const MAX_NAME_BYTES = 128
const MAX_VALUE_BYTES = 512 << 10
const MAX_TOTAL_BYTES = 16 << 20
const MAX_STEPS = 1000

/** The snooze of a wait that has no deadline. */
const INDEFINITELY = 366 * 86_400_000

/** How long a busy handler waits before it asks about its waits again. Nothing changes during an attempt. */
const POLL_MS = 250

const hasOutcome = (step) => step?.value !== undefined || step?.failure !== undefined

const sizeOf = (value) => (value === undefined ? 0 : Buffer.byteLength(encode(value, 'value')))

/** Whether a wait with these arguments can have stored this value. */
function isValueOf(stored, for_ms, ids) {
  const storedIds = stored?.jobs?.map?.(({ id }) => id)
  if (ids !== undefined) return isDeepStrictEqual(storedIds, ids)
  return for_ms === undefined ? stored === 'timed_out' || stored?.signal !== undefined : typeof stored === 'number'
}

export class FakeStore {
  /** types.ts describes these as `FakeSteps`. */
  steps
  /** The steps and waits that earlier attempts have recorded, and that this one hasn't reached. */
  #unreached
  /** The steps that contain steps and have failed in this attempt. Only the next attempt tries them again. */
  #postponed = new Set()
  /** The steps and waits that were reached after a job was enqueued outside every step. */
  #reachedAfterFollowUps = new Set()
  /** The names that attempts have used for steps, and for waits. What a test has supplied is in neither. */
  #begun
  #waits
  /** The size of all values in bytes. */
  #total
  #patches = new Map()
  #options
  #events
  #followUps
  #end

  /**
   * @param end ends the attempt with an outcome, and doesn't return
   * @param earlier the store of the previous attempt, if any
   */
  constructor(options, events, followUps, end, earlier) {
    this.steps = structuredClone(options.after?.steps ?? options.steps ?? {})
    this.#begun = new Set(earlier && earlier.#begun)
    this.#waits = new Set(earlier && earlier.#waits)
    this.#total = Object.values(this.steps).reduce((total, { value }) => total + sizeOf(value), 0)
    this.#unreached = new Set(Object.keys(this.steps).filter((name) => !name.startsWith('retired:')))
    this.#options = options
    this.#events = events
    this.#followUps = followUps
    this.#end = end
  }

  history() {
    const names = Object.keys(this.steps).filter((name) => hasOutcome(this.steps[name]))
    return names.sort((a, b) => (this.steps[a].turn ?? 0) - (this.steps[b].turn ?? 0))
  }

  reach(names) {
    for (const name of names) {
      this.#unreached.delete(name)
      if (this.#followUps.hasAnyOutsideSteps()) this.#reachedAfterFollowUps.add(name)
    }
  }

  /** Fails the attempt unless it has reached all recorded steps and waits in `parent`, or at the top level. */
  checkRetraced(action, parent) {
    const missed = this.#findUnreached(parent)
    if (missed === undefined) return
    const remedy = missed.startsWith('patch:') ? '; restore `patched`, or call `retirePatch` in its place' : ''
    this.#diverge(`it ${action} without reaching \`${missed}\`${remedy}`)
  }

  begin(name, parent, once) {
    this.#checkName('step', name)
    this.#checkParent(name, parent)
    const step = this.steps[name]
    if (this.#waits.has(name)) this.#diverge(`\`${name}\` is a step, but was a wait`)
    if (step?.value !== undefined) return { state: 'finished', value: encode(step.value, 'value') }
    if (step?.failure !== undefined) return { state: 'failed', failure: step.failure }
    this.checkRetraced(`began \`${name}\``, parent)
    if (step?.until > this.#now()) return { state: 'backoff' }

    const { tries = 0, failures = 0 } = step ?? {}
    if (once && tries > failures) this.#end(fatal(`step \`${name}\` was interrupted in an earlier attempt`))
    this.#record(name, { tries: tries + 1, failures, ...(parent && { parent }), ...(once && { once }) })
    this.#begun.add(name)
    this.#followUps.beginTry(name)
    return { state: 'open', earlier_tries: tries }
  }

  finish(name, json) {
    this.checkRetraced(`finished \`${name}\``, name)
    if (Buffer.byteLength(json) > MAX_VALUE_BYTES) {
      this.#refuse('step', name, `it would store more than ${MAX_VALUE_BYTES} bytes`)
    }
    this.#commit(name, { value: decode(json) })
  }

  fail(name, { failure, fatal: isFatal, retry_in_ms, snooze_ms, tries = this.#options.maxAttempts }) {
    const step = this.steps[name]
    if (snooze_ms === undefined) step.failures++
    else step.tries--
    if (isFatal || step.failures >= tries) {
      this.#commit(name, { failure })
      return failure
    }
    step.until = this.#now() + (snooze_ms ?? retry_in_ms ?? milliseconds(this.#options.backoff ?? 0))
    if (Object.values(this.steps).some(({ parent }) => parent === name)) this.#postponed.add(name)
    return undefined
  }

  patched(id, parent, isRetired) {
    if (this.#patches.has(id)) return this.#patches.get(id)
    const [marker, retired] = [`patch:${id}`, `retired:${id}`]
    this.#checkName('patch', marker)
    this.#checkParent(marker, parent)
    this.#unreached.delete(marker)
    const isRecorded = marker in this.steps || retired in this.steps
    const isNew = !isRecorded && this.#findUnreached(parent) === undefined
    if (isNew) {
      this.#record(isRetired ? retired : marker, { value: true, turn: this.#nextTurn(), ...(parent && { parent }) })
    }
    this.#patches.set(id, isRecorded || isNew)
    return isRecorded || isNew
  }

  /** Of the waits that are over, signals and jobs come first, in their order, and then deadlines. */
  first(waits, suspends) {
    for (const wait of waits) this.#checkWait(wait)
    const stored = waits.find(({ name }) => hasOutcome(this.steps[name]))
    if (stored !== undefined) return this.#reply(waits, stored)
    this.checkRetraced(`waited for \`${waits[0].name}\``)

    const now = this.#now()
    for (const { name, for_ms, timeout_ms } of waits) {
      if (name in this.steps) continue
      this.#record(name, { until: now + (for_ms ?? timeout_ms ?? Infinity) })
      this.#waits.add(name)
    }
    const left = ({ name }) => this.steps[name].until - now
    const byDeadline = waits.toSorted((a, b) => left(a) - left(b) || 0)
    const winner =
      waits.find((wait) => this.#outcome(wait, Math.max(left(wait), 1)) !== undefined) ??
      byDeadline.find((wait) => this.#outcome(wait, left(wait)) !== undefined)
    if (winner === undefined) {
      if (!suspends) return { poll_in_ms: POLL_MS }
      this.#checkSuspension(waits)
      return this.#end(snooze(Math.min(left(byDeadline[0]), INDEFINITELY)))
    }
    if (winner.backoff) return { index: waits.indexOf(winner) }
    this.#commit(winner.name, { value: this.#outcome(winner, left(winner)) })
    return this.#reply(waits, winner)
  }

  #checkSuspension(waits) {
    const signal = waits.find((wait) => isForSignal(wait) && this.#reachedAfterFollowUps.has(wait.name))
    if (signal === undefined) return
    const why =
      "a job that was enqueued outside every step isn't added until this job completes, so it can't lead to " +
      'the signal; enqueue it inside a step'
    this.#refuse('wait', signal.name, why)
  }

  #now() {
    return this.#options.startedAt?.getTime() ?? Date.now()
  }

  #findUnreached(parent) {
    return [...this.#unreached].find((name) => this.steps[name].parent === parent)
  }

  #refuse(kind, name, why) {
    this.#end(fatal(`${kind} \`${name}\` was refused: ${why}`))
  }

  #diverge(how) {
    this.#end(retry(`the replay has left its history: ${how}`))
  }

  #record(name, step) {
    if (!(name in this.steps) && Object.keys(this.steps).length >= MAX_STEPS) {
      this.#refuse('step', name, `a job can have at most ${MAX_STEPS} steps`)
    }
    this.steps[name] = step
  }

  #checkParent(name, parent) {
    if (this.steps[parent]?.once) this.#refuse('step', name, "a step that runs only once can't contain steps")
  }

  #checkName(kind, name) {
    const bytes = Buffer.byteLength(name)
    if (bytes === 0 || bytes > MAX_NAME_BYTES) {
      this.#refuse(kind, name, `its name has ${bytes} bytes, not 1 to ${MAX_NAME_BYTES}`)
    }
  }

  #checkWait({ name, for_ms, ids, backoff }) {
    this.#checkName('wait', name)
    if (!backoff && this.#begun.has(name)) this.#diverge(`\`${name}\` is a wait, but was a step`)
    const stored = this.steps[name]?.value
    if (stored === undefined) {
      const refusal = ids && this.#events.refusal(ids)
      if (refusal !== undefined) this.#refuse('wait', name, refusal)
    } else if (!isValueOf(stored, for_ms, ids)) {
      this.#diverge(`an earlier attempt used the name \`${name}\` for another kind of wait, or for other jobs`)
    }
  }

  /** The step value of a wait, or undefined if it isn't over. */
  #outcome({ name, for_ms, ids, backoff }, leftMs) {
    if (this.#postponed.has(name)) return undefined
    if (for_ms !== undefined || backoff) return leftMs <= 0 ? this.steps[name].until : undefined
    return ids === undefined ? this.#events.signalOutcome(name, leftMs) : this.#events.jobsOutcome(ids)
  }

  #reply(waits, wait) {
    const { signal, jobs } = this.steps[wait.name].value
    const value = signal === undefined ? null : encode(signal, 'value')
    const finished = jobs?.map((job) => ({ ...job, result: encode(job.result, 'value') }))
    return { index: waits.indexOf(wait), value, jobs: finished }
  }

  #nextTurn() {
    return this.history().length + 1
  }

  #commit(name, outcome) {
    this.#total += sizeOf(outcome.value)
    if (this.#total > MAX_TOTAL_BYTES) {
      this.#refuse('step', name, `the values of the job's steps would have more than ${MAX_TOTAL_BYTES} bytes`)
    }
    if (this.#options.crashIn === name) this.#end({ tag: 'crashed', val: `crashed before step \`${name}\` was stored` })
    const { parent } = this.steps[name]
    this.steps[name] = { ...outcome, turn: this.#nextTurn(), ...(parent && { parent }) }
    if ('value' in outcome) this.#followUps.commitTry(name)
    if (this.#options.crashAfter === name) {
      this.#end({ tag: 'crashed', val: `crashed after step \`${name}\` was stored` })
    }
  }
}

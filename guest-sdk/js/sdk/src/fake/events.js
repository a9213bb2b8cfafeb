// What a job under test can wait for: its signals, its children and its parents.
// @ts-nocheck

import { decode, encode } from '../values/json.js'

const MAX_IDS = 10_000

/** The events of one attempt's options, added to those of the earlier attempts. */
export class FakeEvents {
  #signals = {}
  #timedOut = []
  #outcomes = {}
  #parents = {}
  /** For the id of each job that was enqueued, whether a finished step has committed it. */
  #enqueued = new Map()

  constructor({ signals, timeOut = [], jobs, parents }, previous) {
    const earlier = previous ?? this
    // As on the host, a later signal can't replace an earlier one.
    this.#signals = { ...signals, ...earlier.#signals }
    this.#timedOut = [...timeOut, ...earlier.#timedOut]
    this.#outcomes = { ...earlier.#outcomes, ...jobs }
    this.#parents = { ...earlier.#parents, ...parents }
    this.#enqueued = new Map(earlier.#enqueued)
  }

  /** Returns the id of a new job, which is unique across attempts. */
  addJob() {
    const id = `follow-up ${this.#enqueued.size + 1}`
    this.#enqueued.set(id, false)
    return id
  }

  commitJob(id) {
    this.#enqueued.set(id, true)
  }

  /** The step value of a wait for a signal, or undefined if the job has to wait. `leftMs` may be Infinity. */
  signalOutcome(name, leftMs) {
    if (Object.hasOwn(this.#signals, name)) return { signal: toJsonValue(this.#signals[name]) }
    if (leftMs <= 0 || (leftMs < Infinity && this.#timedOut.includes(name))) return 'timed_out'
  }

  /** Why these jobs can't be awaited, if there is a reason. */
  refusal(ids) {
    if (ids.length > MAX_IDS) return `a job can wait for at most ${MAX_IDS} jobs at once, not ${ids.length}`
    const id = ids.find((each) => !this.#enqueued.get(each) && !Object.hasOwn(this.#parents, each))
    if (id === undefined) return undefined
    return this.#enqueued.has(id)
      ? `job ${id} isn't committed yet; enqueue it inside a step, and wait after that step has finished`
      : `job ${id} is neither a child of this job nor a parent whose result it may read`
  }

  /** The step value of a wait for jobs, or undefined if the job has to wait. */
  jobsOutcome(ids) {
    const outcomes = ids.map((id) => this.#parents[id] ?? this.#outcomes[id])
    if (outcomes.includes(undefined)) return undefined
    const jobs = outcomes.map(({ status = 'completed', result, error = null }, i) => ({
      id: ids[i],
      status,
      result: status === 'completed' ? toJsonValue(result) : null,
      error,
    }))
    return { jobs }
  }
}

const toJsonValue = (value) => decode(encode(value, 'value'))

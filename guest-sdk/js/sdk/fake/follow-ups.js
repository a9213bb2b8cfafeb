// The follow-up jobs of a fake host.

import { parseJson } from '../attempt/json.js'

export class FakeFollowUps {
  /** The jobs of finished steps, and those of the attempt itself. */
  committed = []
  #ofAttempt = new Set()
  /** The jobs of each step's latest try. */
  #ofSteps = new Map()
  #ids = new Map()
  #events

  constructor(events) {
    this.#events = events
  }

  /** Implements `enqueue-in` of wit/handler.wit. */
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
    if (step === null) {
      this.#ofAttempt.add(job)
      this.committed.push(job)
    } else {
      this.#ofSteps.get(step).push(job)
    }
    this.#ids.set(job, this.#events.addJob())
    return this.#ids.get(job)
  }

  beginTry(step) {
    this.#ofSteps.set(step, [])
  }

  commitTry(step) {
    for (const job of this.#ofSteps.get(step) ?? []) {
      this.committed.push(job)
      this.#events.commitJob(this.#ids.get(job))
    }
  }

  committedIds() {
    return this.committed.map((job) => this.#ids.get(job))
  }

  /** Drops the jobs that were enqueued outside steps, as the host does unless the attempt completes. */
  rollBack() {
    this.committed.splice(0, Infinity, ...this.committed.filter((job) => !this.#ofAttempt.has(job)))
  }
}

const camelCase = (name) => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase())

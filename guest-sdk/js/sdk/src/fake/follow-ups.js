// The follow-up jobs of a fake host.
// @ts-nocheck

import { decode } from '../values/json.js'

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

  enqueue(step, { type, payload, options }) {
    const job = { type, payload: decode(payload), ...options }
    if (step === undefined) {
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

  hasAnyOutsideSteps() {
    return this.#ofAttempt.size > 0
  }

  committedIds() {
    return this.committed.map((job) => this.#ids.get(job))
  }

  /** Drops the jobs that were enqueued outside steps, as the host does unless the attempt completes. */
  rollBack() {
    this.committed.splice(0, Infinity, ...this.committed.filter((job) => !this.#ofAttempt.has(job)))
  }
}

// Notices a handler that uses the result of a dead or cancelled job without looking at its `status` or `error`.
//
// A getter that throws would break destructuring and `return jobs`, so this only notes what is read. Looking at one such
// job counts for its whole wait, because `jobs.some(…)` stops at the first.

import { uncheckedResult } from './mistakes.js'

/** @import { FinishedJob } from '../handler/types.js' */

/**
 * @typedef {object} WatchedWait
 * @property {string} name
 * @property {string} marker stands for the wait in the job's history
 * @property {FinishedJob} [used] the first job without a result whose result was read
 * @property {'handler' | 'step'} [checkedBy]
 */

export class FailedChildren {
  /** @type {WatchedWait[]} */
  #waits = []
  #count = 0
  #isInStep

  /** @param {() => boolean} isInStep whether the running code is a step's */
  constructor(isInStep) {
    this.#isInStep = isInStep
  }

  /**
   * Returns the jobs of the wait `name`, as the handler gets them.
   * @param {string} name
   * @param {FinishedJob[]} jobs
   */
  watch(name, jobs) {
    const wait = { name, marker: `checked:${++this.#count}` }
    if (jobs.some((job) => job.status !== 'completed')) this.#waits.push(wait)
    return jobs.map((job) => (job.status === 'completed' ? job : this.#watchOne(job, wait)))
  }

  /**
   * Returns the error for a result that was used unchecked, if there is one.
   * @param {Set<string>} history the names that earlier attempts have stored
   */
  findUnchecked(history) {
    const wait = this.#waits.find((each) => each.used && !each.checkedBy && !history.has(`retired:${each.marker}`))
    return wait?.used && uncheckedResult(wait.used, wait.name)
  }

  /** Returns the markers of the waits that a step has checked. A replay skips it, so they are stored as retired patches. */
  takeMarkers() {
    const markers = this.#waits.filter((wait) => wait.checkedBy === 'step').map((wait) => wait.marker)
    this.#waits = this.#waits.filter((wait) => wait.checkedBy === undefined)
    return markers
  }

  /**
   * @param {FinishedJob} job
   * @param {WatchedWait} wait
   * @returns {FinishedJob}
   */
  #watchOne(job, wait) {
    const check = () => (wait.checkedBy ??= this.#isInStep() ? 'step' : 'handler')
    /** @type {(name: keyof FinishedJob, onRead: () => unknown) => PropertyDescriptor} */
    const watched = (name, onRead) => ({
      get() {
        onRead()
        return job[name]
      },
      set: (value) => Object.assign(job, { [name]: value }),
    })
    return Object.defineProperties(
      { ...job },
      {
        status: watched('status', check),
        result: watched('result', () => (wait.used ??= job)),
        error: watched('error', check),
        // Logging a job neither uses nor checks it.
        toJSON: { value: () => job },
        [Symbol.for('nodejs.util.inspect.custom')]: { value: () => job },
      },
    )
  }
}

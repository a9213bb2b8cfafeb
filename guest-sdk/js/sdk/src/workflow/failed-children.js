// Notices a handler that uses the result of a dead or cancelled job without looking at its `status` or `error`.
//
// A getter that throws would break destructuring and `return jobs`, so this only notes what is read.

/** @import { FinishedJob } from '../handler/types.js' */

/**
 * @typedef {object} Child
 * @property {FinishedJob} job
 * @property {string} marker stands for the child's wait in the job's history
 * @property {boolean} isUsed
 * @property {'handler' | 'step' | undefined} checkedBy
 */

export class FailedChildren {
  /** @type {Child[]} */
  #children = []
  #waits = 0
  #isInStep

  /** @param {() => boolean} isInStep whether the running code is a step's */
  constructor(isInStep) {
    this.#isInStep = isInStep
  }

  /**
   * Returns the jobs of one wait, as the handler gets them.
   * @param {FinishedJob[]} jobs
   */
  watch(jobs) {
    const marker = `checked:${++this.#waits}`
    return jobs.map((job) => (job.status === 'completed' ? job : this.#watchOne(job, marker)))
  }

  /**
   * Returns a job whose result was used unchecked, if there is one.
   * @param {Set<string>} history the names that earlier attempts have stored
   */
  findUnchecked(history) {
    const isUnchecked = (/** @type {Child} */ child) => !child.checkedBy && !history.has(`retired:${child.marker}`)
    return this.#children.find((child) => child.isUsed && isUnchecked(child))?.job
  }

  /** Returns the markers to store as retired patches, because a replay skips the step that has checked the jobs. */
  takeMarkers() {
    const markers = this.#children.filter((child) => child.checkedBy === 'step').map((child) => child.marker)
    this.#children = this.#children.filter((child) => child.checkedBy === undefined)
    return new Set(markers)
  }

  /**
   * @param {FinishedJob} job
   * @param {string} marker
   * @returns {FinishedJob}
   */
  #watchOne(job, marker) {
    /** @type {Child} */
    const child = { job, marker, isUsed: false, checkedBy: undefined }
    this.#children.push(child)
    const check = () => (child.checkedBy ??= this.#isInStep() ? 'step' : 'handler')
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
        result: watched('result', () => (child.isUsed = true)),
        error: watched('error', check),
        [Symbol.for('nodejs.util.inspect.custom')]: { value: () => job },
      },
    )
  }
}

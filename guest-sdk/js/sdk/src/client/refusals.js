// The daemon's refusals, for jobs and signals that bypass it: those inserted by SQL or recorded in tests.

import { problemOf } from '../values/validate.js'
import { apiError } from './api-error.js'

/** @import { EncodedJob } from '../values/new-job.js' */

/**
 * Throws `BadRequest` if the daemon would refuse one of the jobs whatever its settings.
 * @param {EncodedJob[]} jobs
 */
export function validate(jobs) {
  const refs = new Set()
  const errors = jobs.flatMap((job, index) => {
    const { ref } = job.options
    const detail = ref != null && refs.has(ref) ? `the ref \`${ref}\` is used more than once` : problemOf(job)
    refs.add(ref)
    return detail === undefined ? [] : [{ index, detail }]
  })
  if (errors.length === 0) return
  if (jobs.length === 1) throw refusal(400, 'bad_request', errors[0].detail)
  throw refusal(400, 'bad_request', `${errors.length} of ${jobs.length} jobs are invalid`, errors.slice(0, 20))
}

/**
 * The error that the daemon would have responded with.
 * @param {number} status
 * @param {string} code
 * @param {string} detail
 * @param {{ index: number, detail: string }[]} [errors]
 */
export const refusal = (status, code, detail, errors) =>
  Object.assign(apiError(status, { code, detail, errors }), { mayHaveBeenAdded: false })

// The running attempt, as a handler sees it. types.ts documents each member.

import { format } from 'node:util'

import { EncodedJob } from '../values/new-job.js'
import { problemOf } from '../values/validate.js'
import { stepFunctions } from './steps.js'

/** @import { JobOptions } from '../values/new-job.js' */
/** @import { Workflow } from '../workflow/workflow.js' */
/** @import { Host } from './host.js' */
/** @import { Context, Level } from './types.js' */

/**
 * Creates a context without calling the host, so that the engine can do it when it is built.
 * @param {Host} host
 * @param {Workflow} workflow
 * @returns {Context}
 */
export function createContext(host, workflow) {
  /** @type {(level: Level) => (...values: unknown[]) => void} */
  const logAt =
    (level) =>
    (...values) =>
      host.log(level, format(...values))
  return {
    get jobId() {
      return host.job.id
    },
    get jobType() {
      return host.job.type
    },
    get attempt() {
      return host.job.attempt
    },
    get maxAttempts() {
      return host.job.maxAttempts
    },
    get enqueuedAt() {
      return host.details().enqueuedAt
    },
    get scheduledAt() {
      return host.details().scheduledAt
    },
    get startedAt() {
      return host.details().startedAt
    },
    get timeoutMs() {
      return host.details().timeoutMs
    },
    get memoryLimit() {
      return host.details().memoryLimit
    },
    get fuelLimit() {
      return host.details().fuelLimit
    },
    get traceparent() {
      return host.details().traceparent
    },
    get signal() {
      return host.signal()
    },
    get env() {
      return process.env
    },
    log: { debug: logAt('debug'), info: logAt('info'), warn: logAt('warn'), error: logAt('error') },
    remainingMs: () => host.remainingMs(),
    isCancelled: () => host.isCancelled(),
    progress: (percent, message = '') => host.progress(percentage(percent), format(message)),
    enqueue: (type, ...[payload, options]) => host.enqueue(workflow.owner(), followUp(type, payload, options)),
    stepKey: (name) => `${host.job.id}:${name}`,
    ...stepFunctions(workflow),
  }
}

/**
 * @param {string} type
 * @param {unknown} payload
 * @param {JobOptions | undefined} options
 */
function followUp(type, payload, options) {
  const job = new EncodedJob(type, payload, options)
  const problem = problemOf(job)
  if (problem !== undefined) throw new TypeError(problem)
  return job
}

/** @param {number} value */
const percentage = (value) => Math.round(Math.min(Math.max(Number(value) || 0, 0), 100))

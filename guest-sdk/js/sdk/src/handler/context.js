// The running attempt, as a handler sees it. types.ts documents each member.

import { format } from 'node:util'

import { EncodedJob } from '../values/new-job.js'
import { problemOf } from '../values/validate.js'
import { lazyObject } from './lazy-object.js'
import { STEP_FUNCTIONS } from './steps.js'

/** @import { JobOptions } from '../values/new-job.js' */
/** @import { Host } from './host.js' */
/** @import { Invocation } from './invocation.js' */
/** @import { Context } from './types.js' */

/** @type {{ [Name in keyof Context]?: (invocation: Invocation) => Context[Name] }} */
const FIELDS = {
  jobId: ({ host }) => host.job.id,
  jobType: ({ host }) => host.job.type,
  attempt: ({ host }) => host.job.attempt,
  maxAttempts: ({ host }) => host.job.maxAttempts,
  enqueuedAt: ({ host }) => host.details().enqueuedAt,
  scheduledAt: ({ host }) => host.details().scheduledAt,
  startedAt: ({ host }) => host.details().startedAt,
  timeoutMs: ({ host }) => host.details().timeoutMs,
  memoryLimit: ({ host }) => host.details().memoryLimit,
  fuelLimit: ({ host }) => host.details().fuelLimit,
  traceparent: ({ host }) => host.details().traceparent,
  signal: ({ host }) => host.signal(),
  env: () => process.env,
}

/**
 * Each entry creates a function that doesn't use `this`, so that a handler can destructure its context.
 * @type {{ [Name in keyof Context]?: (invocation: Invocation) => Context[Name] }}
 */
const FUNCTIONS = {
  log: ({ host }) => logger(host),
  remainingMs: (invocation) => () => invocation.host.remainingMs(),
  isCancelled: (invocation) => () => invocation.host.isCancelled(),
  progress:
    ({ host }) =>
    (percent, message = '') =>
      host.progress(percentage(percent), format(message)),
  enqueue:
    (invocation) =>
    (type, ...[payload, options]) =>
      invocation.host.enqueue(invocation.startedWorkflow?.owner(), followUp(type, payload, options)),
  stepKey: (invocation) => (name) => `${invocation.host.job.id}:${name}`,
  ...STEP_FUNCTIONS,
}

const MEMBERS = { getters: FIELDS, values: FUNCTIONS }

/**
 * Creates a context without calling the host, so that the engine can do it when it is built.
 * @param {Invocation} invocation
 * @returns {Context}
 */
export const createContext = (invocation) => lazyObject(MEMBERS, invocation)

/**
 * @param {Host} host
 * @returns {Context['log']}
 */
function logger(host) {
  return {
    debug: (...values) => host.log('debug', format(...values)),
    info: (...values) => host.log('info', format(...values)),
    warn: (...values) => host.log('warn', format(...values)),
    error: (...values) => host.log('error', format(...values)),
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

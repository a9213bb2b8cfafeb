// The running attempt, as a handler sees it.

import { format } from 'node:util'
import { enqueue } from './enqueue.js'
import { stepFunctions } from './steps.js'

/** The functions of a log. `write` is that of wit/handler.wit. */
function logger(write) {
  const at =
    (level) =>
    (...values) =>
      write(level, format(...values))
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') }
}

/**
 * Creates the context of an attempt from the imports of wit/handler.wit and its `Workflow`. In the engine this
 * happens once, when it is built, and `startContext` adds the job.
 */
export function createContext(host, workflow) {
  const context = {
    jobId: undefined,
    jobType: undefined,
    attempt: undefined,
    maxAttempts: undefined,
    log: logger(host.write),
    remainingMs: () => Number(host.remainingMs()),
    isCancelled: () => host.isCancelled(),
    progress: (percent, message = '') => host.progress(percentage(percent), format(message)),
    enqueue: (type, payload, options) => enqueue(host, workflow.owner() ?? null, type, payload, options),
    ...stepFunctions(workflow),
    stepKey: (name) => `${context.jobId}:${name}`,
  }
  for (const [name, get] of Object.entries({
    env: () => Object.fromEntries(host.getEnvironment()),
    enqueuedAt: () => new Date(Number(host.enqueuedAtMs())),
    scheduledAt: () => new Date(Number(host.scheduledAtMs())),
    startedAt: () => new Date(Number(host.startedAtMs())),
    timeoutMs: () => Number(host.timeoutMs()),
    memoryLimit: () => Number(host.memoryLimit()),
    fuelLimit: () => Number(host.fuelLimit()) || undefined,
  })) {
    Object.defineProperty(context, name, { get, enumerable: true })
  }
  return context
}

/** Gives a context its job: the record of wit/handler.wit. */
export function startContext(context, job) {
  context.jobId = job.id
  context.jobType = job.jobType
  context.attempt = job.attempt
  context.maxAttempts = job.maxAttempts
}

// The bindings trap on a value that doesn't fit its WIT type.
const percentage = (value) => Math.round(Math.min(Math.max(Number(value) || 0, 0), 100))

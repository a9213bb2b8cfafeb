// The running attempt, as a handler sees it.

import { milliseconds } from './duration.js'
import { fileFunctions } from './files.js'
import { httpClient } from './http.js'
import { format } from './inspect.js'
import { stepFunctions } from './steps.js'

/** Lines of a log. `write` is that of the contract. */
export function logger(write) {
  const at =
    (level) =>
    (...values) =>
      write(level, format(values))
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') }
}

/**
 * The context of an attempt. `host` has the imports of wit/js.wit. In WebAssembly it is made once, at build time, and
 * `startContext` gives it its job.
 */
export function createContext(host, log = logger(host.write)) {
  const { currentStep, ...steps } = stepFunctions(host)
  const context = {
    log,
    remainingMs: () => host.remainingMs(),
    isCancelled: () => host.isCancelled(),
    progress: (percent, message) => host.progress(percentage(percent), format([message])),
    enqueue: (followUp) => enqueue(host, currentStep(), followUp),
    http: httpClient(host.send),
    ...fileFunctions(host.getDirectories),
    ...steps,
    stepKey: (name) => `${context.jobId}:${name}`,
  }
  for (const [name, read] of Object.entries({
    env: () => Object.fromEntries(host.getEnvironment()),
    enqueuedAt: () => new Date(host.enqueuedAtMs()),
    scheduledAt: () => new Date(host.scheduledAtMs()),
    startedAt: () => new Date(host.startedAtMs()),
    timeoutMs: () => host.timeoutMs(),
    memoryLimit: () => host.memoryLimit(),
    fuelLimit: () => host.fuelLimit() ?? undefined,
  })) {
    Object.defineProperty(context, name, { get: read, enumerable: true })
  }
  return context
}

/** Gives a context its job: the record of wit/handler.wit. */
export function startContext(context, { id, jobType, attempt, maxAttempts }) {
  context.jobId = id
  context.jobType = jobType
  context.attempt = attempt
  context.maxAttempts = maxAttempts
  return context
}

// A value of another type than the contract's would end the attempt with a panic of QuickJS.
const percentage = (value) => Math.round(Math.min(Math.max(Number(value) || 0, 0), 100))

function enqueue(host, step, job) {
  if (typeof job.jobType !== 'string') throw new TypeError('`jobType` of a follow-up job is not a string')
  const payload = JSON.stringify(job.payload)
  if (payload === undefined) throw new TypeError('`payload` of a follow-up job cannot be written as JSON')
  try {
    return host.enqueueIn(step, {
      jobType: job.jobType,
      payload: payload.toWellFormed(),
      priority: integer(job, 'priority'),
      delayMs: job.delayMs === undefined ? null : milliseconds(job.delayMs),
      maxAttempts: integer(job, 'maxAttempts'),
      uniqueKey: job.uniqueKey === undefined ? null : String(job.uniqueKey).toWellFormed(),
    }, JSON.stringify({ ...job.options }).toWellFormed())
  } catch (error) {
    const { tag, val } = error.payload ?? {}
    if (tag === undefined) throw error
    throw Object.assign(new Error(val), { name: 'Refused', tag })
  }
}

function integer(job, name) {
  const value = job[name] ?? null
  if (value !== null && !Number.isInteger(value)) throw new TypeError(`\`${name}\` of a follow-up job is not an integer`)
  return value
}

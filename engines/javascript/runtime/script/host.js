// The SDK's `Host`, on the imports of wit/handler.wit. sdk/js/src/handler/host.js describes the interface.

import { attempt, workflow } from '#native'
import { milliseconds } from '#sdk/values/duration.js'
import { process } from '../node/process.js'

export const ENDED = 'this `ctx` belongs to a job that has ended; use the one that `handle` was called with'

/** Makes a property throw when it is read. */
const REVOKED = {
  get() {
    throw new Error(ENDED)
  },
}

/** Returns the host of one attempt. Its `job` is set when the attempt starts. */
export function createHost() {
  // The host stops the instance instead of aborting this.
  let signal
  return {
    ...workflow,
    job: undefined,
    details,
    signal: () => (signal ??= new AbortController().signal),
    remainingMs: attempt.remainingMs,
    isCancelled: attempt.isCancelled,
    log: attempt.write,
    progress: attempt.progress,
    enqueue,
  }
}

/** Makes every use of `host` throw, because its calls would now reach another attempt. */
export function revoke(host) {
  for (const name of Object.keys(host)) Object.defineProperty(host, name, REVOKED)
}

function details() {
  return {
    enqueuedAt: new Date(attempt.enqueuedAtMs()),
    scheduledAt: new Date(attempt.scheduledAtMs()),
    startedAt: new Date(attempt.startedAtMs()),
    timeoutMs: attempt.timeoutMs(),
    memoryLimit: attempt.memoryLimit(),
    fuelLimit: attempt.fuelLimit() ?? undefined,
    traceparent: process.env.TRACEPARENT,
  }
}

function enqueue(step, { type, payload, options, fields }) {
  // `new-job` has a field for each of these options.
  const { in: _in, at: _at, priority, max_attempts: maxAttempts, key, ...others } = fields
  const job = { jobType: type, payload, priority, delayMs: delayOf(options), maxAttempts, uniqueKey: key }
  try {
    return attempt.enqueueIn(step, job, JSON.stringify(others))
  } catch (error) {
    const { tag, val } = error.payload ?? {}
    if (tag === undefined) throw error
    throw Object.assign(new Error(val), { name: 'Refused', tag })
  }
}

function delayOf({ at, in: delay }) {
  if (at) return milliseconds(at - Date.now())
  return delay === undefined ? undefined : milliseconds(delay)
}

// The SDK's `Host`, on the imports of wit/handler.wit. guest-sdk/js/sdk/src/handler/host.js describes the interface.

import { attempt, workflow } from '#native'
import { milliseconds } from '#sdk/values/duration.js'
import { process } from '../node/process.js'
import { first } from './suspension.js'

const ENDED = 'this `ctx` belongs to a job that has ended; use the one that `handle` was called with'

/** What the steps and waits of an ended attempt are rejected with. It is shared, because a stack trace is slow to make. */
export const endedError = Object.assign(new Error(ENDED), { stack: `Error: ${ENDED}` })

/** The prototype of the running attempt's host. */
const live = {
  ...workflow,
  details,
  /** The host stops the instance instead of aborting this. */
  signal() {
    this.controller ??= new AbortController()
    return this.controller.signal
  },
  remainingMs: attempt.remainingMs,
  isCancelled: attempt.isCancelled,
  log: attempt.write,
  progress: attempt.progress,
  withholdResult: attempt.withholdResult,
  enqueue,
  first,
}

/** The prototype of every other host. */
const revoked = new Proxy(live, {
  get() {
    throw new Error(ENDED)
  },
})

/** Returns the host of one attempt. Set its `job` when the attempt starts. */
export const createHost = () => Object.create(live)

/** Makes every use of `host` throw, because its calls would now reach another attempt. */
export function revoke(host) {
  delete host.job
  Object.setPrototypeOf(host, revoked)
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

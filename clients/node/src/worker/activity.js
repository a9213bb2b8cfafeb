// What a handler does outside its steps. A job must not be suspended while any of it can still make progress.
//
// Node doesn't say what a promise is waiting for, so this watches what the handler starts: HTTP requests, timers that
// settle a promise, and any other asynchronous resource. A query on a pooled connection creates no resource, and so
// stays invisible.

import { AsyncLocalStorage, AsyncResource, createHook } from 'node:async_hooks'
import { subscribe } from 'node:diagnostics_channel'
import { promiseHooks } from 'node:v8'

import { watchAbortTimeouts } from './abort-timeouts.js'

/** @import { Timer } from './timers.js' */

/** How long a handler counts as busy after it has created a resource whose end can't be seen, in milliseconds. */
const QUIET_MS = 200

/** How long the branches of a handler are given to unwind after the end of its attempt, in milliseconds. */
const UNWIND_MS = 5000

/** The type of the resource that keeps the context of a timer's callback. */
const TIMER_CONTEXT = 'JobqTimer'

/** @type {AsyncLocalStorage<Activity | undefined>} */
const current = new AsyncLocalStorage()

/** @type {WeakMap<object, Activity>} */
const requestOwners = new WeakMap()

let isWatching = false
let lastPromiseId = 0

/** Removes the hook that handles the rejections of unwinding handlers. @type {NodeJS.Timeout | undefined} */
let unwindTimer

export class Activity {
  /** The HTTP requests that have no response yet. @type {Set<object>} */
  requests = new Set()
  /** The timers that the scheduler has taken over, and that haven't fired. @type {Set<NodeJS.Timeout>} */
  timeouts = new Set()
  /** The timers of `AbortSignal.timeout` that the scheduler has taken over. @type {Set<Timer>} */
  abortTimers = new Set()
  /** The handler's intervals, and its other timers that the scheduler hasn't taken over. @type {any[]} */
  otherTimers = []
  lastSeenAt = -Infinity
  isUnwinding = false

  /** @param {(timer: Timer) => (() => void) | undefined} addTimer takes over a timer, and returns what to call when it expires */
  constructor(addTimer) {
    this.addTimer = addTimer
  }

  /**
   * Calls `handler`, and watches everything that it starts.
   * @template T
   * @param {() => T} handler
   */
  watch(handler) {
    if (!isWatching) startWatching()
    return current.run(this, handler)
  }

  /** Lets the process exit without waiting for the timers of a suspended job. */
  release() {
    for (const timeout of this.timeouts) timeout.unref()
  }

  /** Whether the handler has a timer that has neither fired nor been cleared. */
  hasTimers() {
    const hasTimeout = [...this.timeouts].some((/** @type {any} */ timeout) => timeout._onTimeout !== null)
    return hasTimeout || [...this.abortTimers].some((timer) => timer.isActive())
  }

  /**
   * Implements `watchTimers` for the scheduler. Node has no public way to read the state of a timer.
   * @param {number} maxMs
   */
  watchTimers(maxMs) {
    this.otherTimers = this.otherTimers.filter((timer) => !timer._destroyed)
    const short = this.otherTimers.filter((timer) => timer._idleTimeout < maxMs)
    const noted = short.map((timer) => ({ timer, start: timer._idleStart }))
    return () => noted.some(({ timer, start }) => !timer._destroyed && timer.hasRef() && timer._idleStart === start)
  }

  /**
   * Keeps the handler's promises from ending the process as unhandled rejections. The end of an attempt rejects every
   * wait, and with it branches that the handler would have awaited later, or never.
   */
  ignoreRejections() {
    this.isUnwinding = true
    if (unwindTimer !== undefined) {
      unwindTimer.refresh()
      return
    }
    const removeHook = promiseHooks.onSettled(onSettled)
    const stop = () => {
      removeHook()
      unwindTimer = undefined
    }
    unwindTimer = unwatched(() => setTimeout(stop, UNWIND_MS).unref())
  }

  isBusy() {
    return this.requests.size > 0 || performance.now() - this.lastSeenAt < QUIET_MS
  }
}

/**
 * Calls `callback` without watching what it starts.
 * @template T
 * @param {() => T} callback
 */
export const unwatched = (callback) => current.run(undefined, callback)

function startWatching() {
  isWatching = true
  createHook({ init: onResource }).enable()
  watchAbortTimeouts(() => current.getStore() !== undefined, takeOverAbortTimer)
  for (const channel of ['undici:request:create', 'http.client.request.start']) subscribe(channel, onRequest)
  for (const channel of ['undici:request:headers', 'undici:request:error', 'http.client.response.finish']) {
    subscribe(channel, onResponse)
  }
}

/** @type {(id: number, type: string, trigger: number, resource: any) => void} */
function onResource(id, type, _, resource) {
  if (type === 'PROMISE') {
    lastPromiseId = id
    return
  }
  const activity = current.getStore()
  if (activity === undefined || type === TIMER_CONTEXT) return
  // A timer that directly follows a promise was set by that promise's executor. Other timers, such as those of a
  // connection pool, may belong to the process and not to the job.
  if (type !== 'Timeout') activity.lastSeenAt = performance.now()
  else if (id === lastPromiseId + 1 && !resource._repeat) takeOver(resource, activity)
  else activity.otherTimers.push(resource)
}

/** @param {Promise<unknown>} promise */
function onSettled(promise) {
  if (current.getStore()?.isUnwinding) unwatched(() => queueMicrotask(() => promise.catch(() => {})))
}

/**
 * Node has no public way to read or to replace the callback of a timer.
 * @param {any} timeout
 * @param {Activity} activity
 */
function takeOver(timeout, activity) {
  const callback = timeout._onTimeout.bind(timeout, ...(timeout._timerArgs ?? []))
  const context = new AsyncResource(TIMER_CONTEXT)
  const due = performance.now() + timeout._idleTimeout
  let hasFired = false
  const expire = activity.addTimer({
    isActive: () => timeout._onTimeout !== null && timeout.hasRef(),
    isCleared: () => timeout._onTimeout === null,
    remainingMs: () => Math.max(0, due - performance.now()),
    fire() {
      hasFired = true
      activity.timeouts.delete(timeout)
      if (!timeout._destroyed && performance.now() < due) clearTimeout(timeout)
      queueMicrotask(() => context.runInAsyncScope(callback))
    },
  })
  if (expire === undefined) return
  activity.timeouts.add(timeout)
  // `refresh` can make a timer fire again.
  timeout._onTimeout = () => (hasFired || !timeout.hasRef() ? callback() : expire())
}

/** @param {Timer} timer */
function takeOverAbortTimer(timer) {
  const activity = current.getStore()
  activity?.abortTimers.add(timer)
  return activity?.addTimer(timer)
}

/** @param {any} message */
function onRequest({ request }) {
  const activity = current.getStore()
  if (activity === undefined) return
  activity.requests.add(request)
  requestOwners.set(request, activity)
  request.once?.('close', () => onResponse({ request }))
}

/** @param {any} message */
function onResponse({ request }) {
  const activity = requestOwners.get(request)
  if (activity?.requests.delete(request)) activity.lastSeenAt = performance.now()
}

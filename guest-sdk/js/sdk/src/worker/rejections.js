// Attributes a rejection that nothing handles to the attempt whose handler has made the promise.
//
// A worker can't wait for the promises that a handler leaves behind, because they look like those of a connection pool
// or of an unread response, which may never settle.

import { AsyncLocalStorage } from 'node:async_hooks'

/** Takes a rejection, and returns whether it will fail the attempt. @type {AsyncLocalStorage<(reason: unknown) => boolean>} */
const current = new AsyncLocalStorage()

let hasStarted = false

/** @type {Promise<void> | undefined} */
let nextTurn

/**
 * Calls `handler`, and passes the unhandled rejections of everything that it starts to `onRejection`.
 * @template T
 * @param {() => T} handler
 * @param {(reason: unknown) => boolean} onRejection called in the promise's context; returns whether it takes over
 */
export function watchRejections(handler, onRejection) {
  if (!hasStarted) listen()
  hasStarted = true
  return current.run(onRejection, handler)
}

/**
 * Resolves once Node has reported the rejections so far, which it does only after the current microtasks. Callers share
 * one promise, so that handlers that return together are still completed in one batch.
 */
export function rejectionsReported() {
  nextTurn ??= new Promise((resolve) => {
    setImmediate(() => {
      nextTurn = undefined
      resolve()
    })
  })
  return nextTurn
}

function listen() {
  if (!process.listeners('unhandledRejection').includes(onUnhandled)) process.on('unhandledRejection', onUnhandled)
}

/** @param {unknown} reason */
function onUnhandled(reason) {
  const isTakenOver = current.getStore()?.(reason)
  if (isTakenOver || process.listenerCount('unhandledRejection') > 1) return
  // A listener turns off Node's own reaction, which by default ends the process. This repeats the rejection without one.
  process.off('unhandledRejection', onUnhandled)
  Promise.reject(reason)
  setImmediate(listen)
}

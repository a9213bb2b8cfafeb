// Tells a wait that takes part in a race from one that the handler has forgotten to await.
//
// A wait can lose to any promise, so only the call that starts the race shows the difference.
//
// The Node client links to this file, so it also runs in workers.

/** The callbacks of the waits and timers that the running synchronous code has created. @type {Set<(promises: unknown) => void>} */
const callbacks = new Set()

let isWatching = false

/** Wraps `Promise.race` and `Promise.any`, once. */
export function watchRaces() {
  if (isWatching) return
  isWatching = true
  for (const name of /** @type {const} */ (['race', 'any'])) {
    const original = Promise[name]
    Promise[name] = /** @type {any} */ (
      /** @this {unknown} */
      function (/** @type {unknown} */ promises) {
        for (const callback of callbacks) callback(promises)
        return Reflect.apply(original, this, [promises])
      }
    )
  }
}

/**
 * Calls `callback` if the running synchronous code goes on to start a race.
 * @param {(promises: unknown) => void} callback
 */
export function onRace(callback) {
  if (callbacks.size === 0) queueMicrotask(() => callbacks.clear())
  callbacks.add(callback)
}

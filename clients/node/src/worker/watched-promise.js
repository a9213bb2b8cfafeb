/**
 * Wraps `promise` in an object of its own, and calls `onAwait` when a handler is attached to it.
 * @template T
 * @param {Promise<T>} promise
 * @param {() => void} onAwait
 * @returns {Promise<T>}
 */
export function watchedPromise(promise, onAwait) {
  return new Proxy(promise, {
    get(_, key) {
      // Without a constructor, `await` treats this as a thenable and calls its `then`.
      if (key === 'constructor') return undefined
      const value = Reflect.get(promise, key)
      if (key !== 'then' && key !== 'catch' && key !== 'finally') return value
      return (/** @type {unknown[]} */ ...handlers) => {
        onAwait()
        return value.apply(promise, handlers)
      }
    },
  })
}

// A promise that can't be mistaken for its value.

const METHODS = ['then', 'catch', 'finally']

/** Libraries such as p-timeout look for these on a promise that they have awaited. */
const CANCEL_METHODS = ['abort', 'cancel']

/**
 * Wraps `promise` so that reading a property, serializing, spreading or converting it throws.
 * @param {any} promise
 * @param {() => Error} misuse creates the error to throw
 * @returns {Promise<any>}
 */
export function strictPromise(promise, misuse) {
  const refuse = () => {
    throw misuse()
  }
  let isAwaited = false
  return new Proxy(promise, {
    has: refuse,
    ownKeys: refuse,
    set: refuse,
    get(_, key) {
      if (key === Symbol.toPrimitive || key === Symbol.iterator) refuse()
      if (typeof key === 'symbol') return promise[key]
      // Without a constructor, `await` treats this as a thenable and calls its `then`.
      if (key === 'constructor') return undefined
      if (isAwaited && CANCEL_METHODS.includes(key)) return undefined
      if (!METHODS.includes(key)) refuse()
      return (/** @type {unknown[]} */ ...handlers) => {
        isAwaited = true
        return promise[key](...handlers)
      }
    },
  })
}

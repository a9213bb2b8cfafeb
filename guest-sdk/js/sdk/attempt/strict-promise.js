// A promise that can't be mistaken for its value.

const METHODS = ['then', 'catch', 'finally']

/**
 * Wraps `promise` so that reading a property, serializing, spreading or converting it throws.
 * @param {() => Error} misuse creates the error to throw
 * @param {() => void} onAwait called when a handler is attached
 */
export function strictPromise(promise, misuse, onAwait) {
  const refuse = () => {
    throw misuse()
  }
  return new Proxy(promise, {
    has: refuse,
    ownKeys: refuse,
    set: refuse,
    get(_, key) {
      if (key === Symbol.toPrimitive || key === Symbol.iterator) refuse()
      if (typeof key === 'symbol') return promise[key]
      // Without a constructor, `await` treats this as a thenable and calls its `then`.
      if (key === 'constructor') return undefined
      if (!METHODS.includes(key)) refuse()
      return (...handlers) => {
        onAwait()
        return promise[key](...handlers)
      }
    },
  })
}

// The context that follows asynchronous work from where it is scheduled to where it runs. `AsyncLocalStorage` reads it.

/** An immutable map from each `AsyncLocalStorage` to its store, or undefined outside all of them. */
export let currentContext

export function enterContext(context) {
  currentContext = context
}

/** Calls `callback` in `context`, and then restores the current one. */
export function runInContext(context, callback) {
  const outer = currentContext
  currentContext = context
  try {
    return callback()
  } finally {
    currentContext = outer
  }
}

// The context that follows asynchronous work from where it is scheduled to where it runs. `AsyncLocalStorage` reads it.
//
// A context is an immutable map from each `AsyncLocalStorage` to its store, or undefined outside all of them. QuickJS
// carries it across promises, and the event loop across callbacks.

import { interpreter } from '#native'

export const { getAsyncContext: currentContext, setAsyncContext: enterContext } = interpreter

/** Calls `callback` in `context`, and then restores the current one. */
export function runInContext(context, callback) {
  const outer = currentContext()
  enterContext(context)
  try {
    return callback()
  } finally {
    enterContext(outer)
  }
}

// Whose code is running: the handler's own, a step's, or nobody's. The SDK's workflow/environment.js defines that.
//
// The owner is a part of the async context. The event loop removes it for callbacks of I/O and of unreferenced timers.

import { currentContext, runInContext } from './async-context.js'

const OWNER = Symbol('owner')

/** Returns `handler`, `step` or undefined. */
export const ownerOf = (context) => context?.get(OWNER)

export const currentOwner = () => ownerOf(currentContext())

/** Returns a context that differs only in its owner. */
export const withOwner = (context, owner) => (ownerOf(context) === owner ? context : new Map(context).set(OWNER, owner))

export const runAs = (owner, callback) => runInContext(withOwner(currentContext(), owner), callback)

// The calls of a handler that the scheduler answers: steps, waits and patches.

import { AsyncResource } from 'node:async_hooks'

/** @import { FirstWait, WaitRequest } from '../handler/host.js' */
/** @import { Scope, Try } from './scopes.js' */

/**
 * A promise that notices when it is awaited or combined. `await` calls `then` only because this is a subclass.
 * @extends {Promise<any>}
 */
class WatchedPromise extends Promise {
  onAwait = () => {}

  /** @type {Promise<any>['then']} */
  then(onValue, onError) {
    this.onAwait()
    return super.then(onValue, onError)
  }

  static get [Symbol.species]() {
    return Promise
  }
}

export class Call {
  /** Whether anything has awaited the promise, or combined it with others. */
  isAwaited = false
  /** Called whenever that happens. */
  onAwait = () => {}
  /** @type {(value: unknown) => void} */
  #resolve = () => {}
  /** @type {(error: unknown) => void} */
  #reject = () => {}

  /**
   * @param {string} name
   * @param {Scope} scope whose code makes the call
   */
  constructor(name, scope) {
    this.name = name
    this.scope = scope
    const promise = new WatchedPromise((resolve, reject) => {
      this.#resolve = resolve
      this.#reject = reject
    })
    // A step may fail while the handler is still awaiting another one. That isn't an unhandled rejection.
    promise.catch(() => {})
    promise.onAwait = () => {
      this.isAwaited = true
      this.onAwait()
    }
    /** @type {Promise<any>} */
    this.promise = promise
  }

  /**
   * Resolves the promise to what `read` returns, or rejects it with what `read` throws.
   * @param {() => unknown} read
   */
  settle(read) {
    let isFailure = false
    try {
      this.#resolve(read())
    } catch (error) {
      isFailure = true
      this.#reject(error)
    }
    this.scope.pending.delete(this)
    if (!(this instanceof Patch)) this.scope.noteOutcome(isFailure)
  }

  /** @param {unknown} error */
  reject(error) {
    this.#reject(error)
    this.scope.pending.delete(this)
  }
}

export class Step extends Call {
  /** The try that has begun, and whose outcome isn't stored yet. @type {Try | undefined} */
  currentTry
  isInBackoff = false
  /** Gives the work the caller's context, such as its trace, even though the scheduler starts the work. */
  context = new AsyncResource('JobqStep')

  /**
   * @param {string} name
   * @param {Scope} scope
   * @param {(earlierTries: number) => unknown} work
   * @param {{ once: boolean, tries?: number }} options
   */
  constructor(name, scope, work, { once, tries }) {
    super(name, scope)
    this.work = work
    this.once = once
    this.tries = tries
    /** What the step waits for between two tries. @type {WaitRequest} */
    this.request = { name, backoff: true }
  }
}

export class Wait extends Call {
  /**
   * @param {WaitRequest} request
   * @param {Scope} scope
   * @param {(outcome: FirstWait) => unknown} read returns or throws what the handler gets
   */
  constructor(request, scope, read) {
    super(request.name, scope)
    this.request = request
    this.read = read
  }
}

/** A call of `patched` or `retirePatch`. Its name is the id. */
export class Patch extends Call {
  isRetired = false
}

// Replaces the engine's `Promise`, whose reactions can't be run from a synchronous export. This one follows the same
// specification, tick for tick. It also carries the async context and tracks unhandled rejections.

import { currentContext } from './async-context.js'
import { microtasks } from './microtasks.js'

const NativePromise = globalThis.Promise

/** The rejected promises that have no handler yet, each with its `{ reason, context }`. */
export const unhandledRejections = new Map()

const PENDING = 0
const FULFILLED = 1
const REJECTED = 2

/** An executor that creates no resolving functions, for promises that are settled from within this class. */
const INTERNAL = () => {}

export class Promise {
  #state = PENDING
  #value
  #reactions

  constructor(executor) {
    if (executor === INTERNAL) return
    if (typeof executor !== 'function') throw new TypeError(`Promise resolver ${String(executor)} is not a function`)
    this.#execute(executor, undefined)
  }

  static resolve(value) {
    if (typeof value === 'object' && value !== null && #state in value && value.constructor === this) return value
    if (this !== Promise) return new this((resolve) => resolve(value))
    const promise = new Promise(INTERNAL)
    promise.#resolve(value)
    return promise
  }

  static get [Symbol.species]() {
    return this
  }

  then(onFulfilled, onRejected) {
    const species = this.constructor?.[Symbol.species] ?? Promise
    const capability = species === Promise ? undefined : Promise.withResolvers.call(species)
    const derived = capability?.promise ?? new Promise(INTERNAL)
    const job = () => this.#react(this.#state === FULFILLED ? onFulfilled : onRejected, derived, capability)
    if (this.#state === PENDING) {
      ;(this.#reactions ??= []).push({ job, context: currentContext })
    } else {
      if (this.#state === REJECTED) unhandledRejections.delete(this)
      microtasks.push(job, currentContext)
    }
    return derived
  }

  #react(handler, derived, capability) {
    let value = this.#value
    let isRejected = this.#state === REJECTED
    if (typeof handler === 'function') {
      try {
        value = handler(value)
        isRejected = false
      } catch (error) {
        value = error
        isRejected = true
      }
    }
    if (capability !== undefined) (isRejected ? capability.reject : capability.resolve)(value)
    else if (isRejected) derived.#settle(REJECTED, value)
    else derived.#resolve(value)
  }

  /** Calls an executor, or the `then` of a thenable, with functions of which only the first call counts. */
  #execute(executor, receiver) {
    let isResolved = false
    const resolve = (value) => {
      if (isResolved) return
      isResolved = true
      this.#resolve(value)
    }
    const reject = (reason) => {
      if (isResolved) return
      isResolved = true
      this.#settle(REJECTED, reason)
    }
    try {
      executor.call(receiver, resolve, reject)
    } catch (error) {
      reject(error)
    }
  }

  #resolve(value) {
    if (value === this) return this.#settle(REJECTED, new TypeError('Chaining cycle detected for promise'))
    let then
    try {
      if ((typeof value === 'object' && value !== null) || typeof value === 'function') then = value.then
    } catch (error) {
      return this.#settle(REJECTED, error)
    }
    if (typeof then === 'function') microtasks.push(() => this.#execute(then, value), currentContext)
    else this.#settle(FULFILLED, value)
  }

  #settle(state, value) {
    const reactions = this.#reactions
    this.#state = state
    this.#value = value
    if (reactions === undefined) {
      if (state === REJECTED) unhandledRejections.set(this, { reason: value, context: currentContext })
      return
    }
    this.#reactions = undefined
    for (let i = 0; i < reactions.length; i++) microtasks.push(reactions[i].job, reactions[i].context)
  }
}

// The remaining methods are specified in terms of `this` and `then`, so the engine's own work for this class.
inherit(Promise, NativePromise, ['reject', 'all', 'allSettled', 'any', 'race', 'try', 'withResolvers'])
inherit(Promise.prototype, NativePromise.prototype, ['catch', 'finally', Symbol.toStringTag])

function inherit(target, source, keys) {
  for (const key of keys) Object.defineProperty(target, key, Object.getOwnPropertyDescriptor(source, key))
}

// `node:async_hooks`: the parts that carry a context.

import { currentContext, enterContext, runInContext } from '../core/async-context.js'

export class AsyncLocalStorage {
  static bind(callback) {
    return AsyncResource.bind(callback)
  }

  static snapshot() {
    return AsyncResource.bind((callback, ...args) => callback(...args))
  }

  getStore() {
    return currentContext()?.get(this)
  }

  run(store, callback, ...args) {
    return runInContext(new Map(currentContext()).set(this, store), () => callback(...args))
  }

  exit(callback, ...args) {
    return this.run(undefined, callback, ...args)
  }

  enterWith(store) {
    enterContext(new Map(currentContext()).set(this, store))
  }

  disable() {
    this.enterWith(undefined)
  }
}

export class AsyncResource {
  #context = currentContext()

  static bind(callback) {
    return new AsyncResource().bind(callback)
  }

  bind(callback) {
    const resource = this
    return function bound(...args) {
      return resource.runInAsyncScope(callback, this, ...args)
    }
  }

  runInAsyncScope(callback, receiver, ...args) {
    return runInContext(this.#context, () => callback.apply(receiver, args))
  }

  /** There are no hooks to tell. */
  emitDestroy() {
    return this
  }
}

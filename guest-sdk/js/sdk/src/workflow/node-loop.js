// Node's event loop as a workflow sees it, for workers and for the fake host. loop.js describes the interface.
//
// `AsyncLocalStorage` can't tell whose code is running, because a connection passes on the context of whoever opened
// it. This module therefore marks asynchronous resources itself, and leaves out I/O resources.

import { AsyncResource, createHook, executionAsyncResource } from 'node:async_hooks'
import { promiseHooks } from 'node:v8'

/** @import { Loop } from './loop.js' */

/** @typedef {{ loop: NodeLoop, isHandler: boolean }} Owner */

/** The property of a resource that holds its `Owner`. */
const OWNER = Symbol('jobq.owner')

/** The resources that continue the code which has created them, as every `AsyncResource` does. */
const CONTINUATIONS = new Set(['PROMISE', 'TickObject', 'Immediate', 'Timeout'])

/** A stack depth that covers the frames of Node and the SDK, and a few of the handler's. */
const MAX_FRAMES = 16

/** A frame that contains one of these isn't the handler's. */
const RUNTIME_PLACES = ['(node:', ' node:', '(<anonymous>)', new URL('..', import.meta.url).href]

/** The `Loop` of one attempt. */
export class NodeLoop {
  static #hook = createHook({ init: NodeLoop.#onCreate, before: NodeLoop.#onCallback })
  /** @type {Function | undefined} */
  static #settledHook

  /** The I/O in flight that is known to be the handler's. @type {Set<object>} */
  requests = new Set()
  /** Called when one of `requests` has ended. */
  onResponse = () => {}
  /** The handler's timers, each with the place where it was set. @type {Map<any, Error>} */
  #timers = new Map()
  /** The size of `#timers` at which the finished ones are removed next. */
  #pruneAt = 1
  /** How many callbacks of the handler have run. */
  #runs = 0
  /** Resources with a higher id were created while the handler was unwinding. */
  #unwoundAt = Infinity
  /** @type {(isCleanup: boolean) => void} */
  #onResume = () => {}

  /** Returns the loop of the handler whose own code is running, if any. */
  static ofRunningHandler() {
    const owner = ownerOf(executionAsyncResource())
    return owner?.isHandler ? owner.loop : undefined
  }

  /** @type {Loop['runHandler']} */
  runHandler(callback) {
    NodeLoop.#hook.enable()
    return runAs({ loop: this, isHandler: true }, callback)
  }

  /** @type {Loop['runStep']} */
  runStep(callback) {
    return runAs({ loop: this, isHandler: false }, callback)
  }

  /** @type {Loop['runAside']} */
  runAside(callback) {
    return runAs(undefined, callback)
  }

  /** @type {Loop['onResume']} */
  onResume(callback) {
    this.#onResume = callback
  }

  /**
   * A tick that a microtask queues runs after all other microtasks. The handler may have queued more ticks by then, so
   * this repeats until a round has run none of its code.
   * @type {Loop['afterMicrotasks']}
   */
  afterMicrotasks(callback) {
    const runs = this.#runs
    const check = () => (this.#runs === runs ? callback() : this.afterMicrotasks(callback))
    this.runAside(() => queueMicrotask(() => process.nextTick(check)))
  }

  currentFrames() {
    return framesOf(currentPlace())
  }

  findTimer() {
    // Cleanup code may need timers, and nothing races with them any more.
    if (this.#unwoundAt !== Infinity) return undefined
    this.#pruneTimers()
    for (const [timer, place] of this.#timers) {
      if (timer.hasRef()) return framesOf(place)
    }
    return undefined
  }

  isBusy() {
    return this.requests.size > 0
  }

  unwind() {
    if (this.#unwoundAt !== Infinity) return
    this.#unwoundAt = new AsyncResource('JobqUnwinding').asyncId()
    NodeLoop.#settledHook ??= promiseHooks.onSettled(NodeLoop.#onSettled)
  }

  /** @param {unknown} timer */
  #addTimer(timer) {
    if (this.#timers.size >= this.#pruneAt) this.#pruneTimers()
    this.#timers.set(timer, currentPlace())
  }

  #pruneTimers() {
    for (const timer of this.#timers.keys()) {
      // Node has no public way to tell that a timer has fired or was cleared.
      if (timer._destroyed) this.#timers.delete(timer)
    }
    this.#pruneAt = 2 * this.#timers.size + 1
  }

  /** @type {(id: number, type: string, trigger: number, resource: any) => void} */
  static #onCreate(_id, type, _trigger, resource) {
    const owner = ownerOf(executionAsyncResource())
    if (owner === undefined || !(CONTINUATIONS.has(type) || resource instanceof AsyncResource)) return
    resource[OWNER] = owner
    if (type === 'Timeout' && owner.isHandler) owner.loop.#addTimer(resource)
  }

  /** @param {number} id */
  static #onCallback(id) {
    const resource = /** @type {any} */ (executionAsyncResource())
    const owner = ownerOf(resource)
    if (!owner?.isHandler) return
    const { loop } = owner
    // An unreferenced timer, such as that of a heartbeat, runs beside the handler.
    if ('_onTimeout' in resource && !resource.hasRef()) {
      resource[OWNER] = undefined
      return
    }
    loop.#runs++
    const isCleanup = id > loop.#unwoundAt
    if (isCleanup || resource instanceof Promise) loop.#onResume(isCleanup)
  }

  /**
   * Unwinding also rejects branches that the handler would have awaited later, or never. This hook keeps them from
   * ending the process as unhandled rejections.
   * @param {Promise<unknown>} promise
   */
  static #onSettled(promise) {
    const loop = ownerOf(promise)?.loop
    if (loop === undefined || loop.#unwoundAt === Infinity) return
    loop.runAside(() => queueMicrotask(() => promise.catch(() => {})))
  }
}

/** @type {(resource: any) => Owner | undefined} */
const ownerOf = (resource) => resource[OWNER]

/**
 * @template T
 * @param {Owner | undefined} owner
 * @param {() => T} callback
 * @returns {T}
 */
function runAs(owner, callback) {
  const resource = Object.assign(new AsyncResource('JobqScope'), { [OWNER]: owner })
  return resource.runInAsyncScope(callback)
}

/** V8 formats the stack only when it is read. */
function currentPlace() {
  const { stackTraceLimit } = Error
  Error.stackTraceLimit = MAX_FRAMES
  const place = new Error()
  Error.stackTraceLimit = stackTraceLimit
  return place
}

/** @param {Error} place */
function framesOf({ stack = '' }) {
  const frames = stack.match(/^ {4}at .*/gm) ?? []
  return frames.filter((frame) => !RUNTIME_PLACES.some((runtime) => frame.includes(runtime)))
}

// `EventTarget` without a tree, as in Node. An exception in a listener fails the attempt.

import { reportError } from '../runtime/microtasks.js'

const stopped = new WeakSet()

export class Event {
  target = null
  currentTarget = null
  defaultPrevented = false

  constructor(type, { bubbles = false, cancelable = false, composed = false } = {}) {
    Object.assign(this, { type: String(type), bubbles, cancelable, composed })
  }

  preventDefault() {
    if (this.cancelable) this.defaultPrevented = true
  }

  stopImmediatePropagation() {
    stopped.add(this)
  }

  /** Has no effect, because an event only ever has one target. */
  stopPropagation() {}
}

export class CustomEvent extends Event {
  constructor(type, options) {
    super(type, options)
    this.detail = options?.detail ?? null
  }
}

const isCapture = (options) => Boolean(typeof options === 'object' ? options?.capture : options)

export class EventTarget {
  #listeners = new Set()

  addEventListener(type, callback, options) {
    if (!callback || options?.signal?.aborted || this.#find(type, callback, options)) return
    const listener = { type, callback, capture: isCapture(options), once: options?.once }
    this.#listeners.add(listener)
    options?.signal?.addEventListener('abort', () => this.#listeners.delete(listener))
  }

  removeEventListener(type, callback, options) {
    this.#listeners.delete(this.#find(type, callback, options))
  }

  dispatchEvent(event) {
    event.target = event.currentTarget = this
    for (const listener of [...this.#listeners]) {
      if (listener.type !== event.type || !this.#listeners.has(listener)) continue
      if (listener.once) this.#listeners.delete(listener)
      try {
        if (typeof listener.callback === 'function') listener.callback.call(this, event)
        else listener.callback.handleEvent(event)
      } catch (error) {
        reportError(error)
      }
      if (stopped.delete(event)) break
    }
    event.currentTarget = null
    return !event.defaultPrevented
  }

  #find(type, callback, options) {
    const capture = isCapture(options)
    for (const other of this.#listeners) {
      if (other.callback === callback && other.type === type && other.capture === capture) return other
    }
  }
}

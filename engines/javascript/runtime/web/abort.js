// `AbortController` and `AbortSignal`.

import { setTimeout } from '../runtime/timers.js'
import { Event, EventTarget } from './events.js'

/** Aborts a signal. Only this module can. */
let abort

export class AbortSignal extends EventTarget {
  #aborted = false
  #reason
  onabort = null

  static {
    abort = (signal, reason = new DOMException('This operation was aborted', 'AbortError')) => {
      if (signal.#aborted) return signal
      signal.#aborted = true
      signal.#reason = reason
      signal.dispatchEvent(new Event('abort'))
      return signal
    }
  }

  constructor() {
    super()
    this.addEventListener('abort', (event) => this.onabort?.(event))
  }

  static abort(reason) {
    return abort(new AbortSignal(), reason)
  }

  static timeout(milliseconds) {
    if (!(milliseconds >= 0)) throw new RangeError(`the timeout must be a number of milliseconds, not ${milliseconds}`)
    const signal = new AbortSignal()
    const expire = () => abort(signal, new DOMException('The operation was aborted due to timeout', 'TimeoutError'))
    setTimeout(expire, milliseconds).unref()
    return signal
  }

  static any(sources) {
    const signal = new AbortSignal()
    for (const source of sources) {
      if (source.aborted) return abort(signal, source.reason)
      source.addEventListener('abort', () => abort(signal, source.reason), { signal })
    }
    return signal
  }

  get aborted() {
    return this.#aborted
  }

  get reason() {
    return this.#reason
  }

  throwIfAborted() {
    if (this.#aborted) throw this.#reason
  }

  get [Symbol.toStringTag]() {
    return 'AbortSignal'
  }
}

export class AbortController {
  #signal = new AbortSignal()

  get signal() {
    return this.#signal
  }

  abort(reason) {
    abort(this.#signal, reason)
  }
}

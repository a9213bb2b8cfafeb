// `setTimeout`, `setInterval` and `setImmediate`, with Node's handles.

import { currentContext } from './async-context.js'
import { now } from './clock.js'
import { checkCallback } from './microtasks.js'
import { attemptOf, currentOwner, withAttempt } from './owner.js'
import { currentSites } from './stack.js'

/** As in Node, a longer or invalid delay is 1 ms. */
const MAX_DELAY = 2 ** 31 - 1

/** The scheduled timers, the next one first. */
export const timers = []

/** The scheduled immediates, in order. */
export const immediates = new Set()

/** The scheduled timers that have been converted to a number, by that number. */
const timersById = new Map()
let lastId = 0

class Handle {
  #hasRef = true
  context = withAttempt(currentContext(), attemptOf(currentContext()))

  constructor(callback, args) {
    checkCallback(callback)
    this.callback = () => callback.apply(this, args)
  }

  ref() {
    this.#hasRef = true
    return this
  }

  /** Lets this callback run beside the handler, which can't wait for it alone. */
  unref() {
    this.#hasRef = false
    return this
  }

  hasRef() {
    return this.#hasRef
  }
}

class Timeout extends Handle {
  #id = ++lastId
  #delay
  isCleared = false
  /** When it is due on the monotonic clock; undefined unless it is scheduled. */
  due
  /** The call sites that have set it, if the handler's own code has. */
  sites = currentOwner() === 'handler' ? currentSites() : undefined
  /** Whether an HTTP request is waiting for it. */
  isTransfer = false

  constructor(callback, delay, args, repeats) {
    super(callback, args)
    this.#delay = delay >= 1 && delay <= MAX_DELAY ? Math.trunc(delay) : 1
    this.repeats = repeats
    this.#schedule()
  }

  /** Restarts the delay. The timer then belongs to the caller's attempt. */
  refresh() {
    if (this.isCleared) return this
    this.context = withAttempt(this.context, attemptOf(currentContext()))
    this.#schedule()
    return this
  }

  #schedule() {
    this.unschedule()
    this.due = now('sets a timer') + this.#delay
    timers.splice(indexAfter(this.due), 0, this)
  }

  close() {
    this.isCleared = true
    this.unschedule()
    timersById.delete(this.#id)
    return this
  }

  /** Called by the event loop just before the callback. */
  expire() {
    if (this.repeats) return this.#schedule()
    this.unschedule()
    timersById.delete(this.#id)
  }

  unschedule() {
    if (this.due !== undefined) timers.splice(timers.lastIndexOf(this, indexAfter(this.due) - 1), 1)
    this.due = undefined
  }

  [Symbol.dispose]() {
    this.close()
  }

  [Symbol.toPrimitive]() {
    if (this.due !== undefined) timersById.set(this.#id, this)
    return this.#id
  }
}

function indexAfter(due) {
  let [low, high] = [0, timers.length]
  while (low < high) {
    const middle = (low + high) >> 1
    if (timers[middle].due <= due) low = middle + 1
    else high = middle
  }
  return low
}

export const setTimeout = (callback, delay, ...args) => new Timeout(callback, delay, args, false)

export const setInterval = (callback, delay, ...args) => new Timeout(callback, delay, args, true)

export function clearTimeout(timer) {
  ;(timer instanceof Timeout ? timer : timersById.get(Number(timer)))?.close()
}

export function setImmediate(callback, ...args) {
  const immediate = new Handle(callback, args)
  immediates.add(immediate)
  return immediate
}

export function clearImmediate(immediate) {
  immediates.delete(immediate)
}

// `util.promisify` looks for these.
for (const schedule of [setTimeout, setImmediate]) {
  const name = schedule === setTimeout ? 'setTimeout' : 'setImmediate'
  const get = () => require('../node/timers-promises.js')[name]
  Object.defineProperty(schedule, Symbol.for('nodejs.util.promisify.custom'), { get })
}

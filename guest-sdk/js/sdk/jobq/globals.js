// What QuickJS lacks and libraries expect. It runs before any other module.

import { getRandomBytes } from 'wasi:random/random@0.2.12'
import { write } from 'jobq:handler/log@0.1.1'
import { logger } from './context.js'
import { structuredClone } from './clone.js'
import { decode, encode } from './utf8.js'

const log = logger(write)

class TextEncoder {
  encoding = 'utf-8'

  encode(text = '') {
    return encode(String(text))
  }
}

class TextDecoder {
  encoding = 'utf-8'

  constructor(label = 'utf-8', { fatal = false, ignoreBOM = false } = {}) {
    if (!/^\s*utf-?8\s*$/i.test(label)) throw new RangeError(`TextDecoder only knows utf-8, not ${label}`)
    this.fatal = fatal
    this.ignoreBOM = ignoreBOM
  }

  decode(input = new Uint8Array(), { stream = false } = {}) {
    if (stream) throw new TypeError('TextDecoder cannot decode a stream')
    const bytes = ArrayBuffer.isView(input) ? new Uint8Array(input.buffer, input.byteOffset, input.byteLength) : new Uint8Array(input)
    const text = decode(bytes, this.fatal)
    return !this.ignoreBOM && text.startsWith('\ufeff') ? text.slice(1) : text
  }
}

const MAX_RANDOM_BYTES = 65_536

const crypto = {
  getRandomValues(array) {
    if (array.byteLength > MAX_RANDOM_BYTES) throw new DOMException(`at most ${MAX_RANDOM_BYTES} bytes at once`, 'QuotaExceededError')
    new Uint8Array(array.buffer, array.byteOffset, array.byteLength).set(getRandomBytes(array.byteLength))
    return array
  },
  randomUUID() {
    const bytes = getRandomBytes(16)
    bytes[6] = (bytes[6] & 0x0f) | 0x40
    bytes[8] = (bytes[8] & 0x3f) | 0x80
    return bytes.toHex().replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
  },
}

// The seed of the engine's own generator is part of the built file: each attempt would have the same numbers.
let state

/** Lets the next random number begin with a new seed, and the clock of `performance` at 0. */
export function startAttempt() {
  state = undefined
  origin = undefined
}

// The generator sfc32.
function random() {
  if (state === undefined) {
    state = new Uint32Array(getRandomBytes(16).buffer)
    for (let i = 0; i < 12; i++) next()
  }
  return (next() >>> 5) / 0x800_0000 + (next() >>> 6) / 0x20_0000_0000_0000
}

function next() {
  const sum = (state[0] + state[1] + state[3]) | 0
  state[3]++
  state[0] = state[1] ^ (state[1] >>> 9)
  state[1] = state[2] + (state[2] << 3)
  state[2] = ((state[2] << 21) | (state[2] >>> 11)) + sum
  return sum
}

const monotonic = performance.now.bind(performance)
let origin

function start() {
  origin ??= { now: monotonic(), time: Date.now() }
  return origin
}

const clock = {
  now: () => monotonic() - start().now,
  get timeOrigin() {
    return start().time
  },
}

const absent = (name, instead) => () => {
  throw new Error(`${name} does not work in a handler, because handlers are synchronous: ${instead}`)
}

Object.assign(Math, { random })
Object.assign(globalThis, {
  console: { ...log, log: log.info, trace: log.debug, dir: log.info, assert: (ok, ...values) => ok || log.error('Assertion failed', ...values) },
  crypto,
  performance: clock,
  structuredClone,
  TextDecoder,
  TextEncoder,
  setTimeout: absent('setTimeout', 'use ctx.sleep, or throw snooze or retryAfter'),
  setInterval: absent('setInterval', 'use ctx.sleep, or throw snooze or retryAfter'),
  setImmediate: absent('setImmediate', 'call the function'),
  queueMicrotask: absent('queueMicrotask', 'call the function'),
  clearTimeout() {},
  clearInterval() {},
  clearImmediate() {},
})

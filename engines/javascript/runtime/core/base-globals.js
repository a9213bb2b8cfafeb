// The globals that other polyfills build on.

import * as streams from 'web-streams-polyfill'
import { process } from '../node/process.js'
import { AbortController, AbortSignal } from '../web/abort.js'
import { TextDecoder, TextDecoderStream, TextEncoder, TextEncoderStream } from '../web/encoding.js'
import { CustomEvent, Event, EventTarget } from '../web/events.js'
import { structuredClone } from '../web/structured-clone.js'
import { performance } from './clock.js'
import { console } from './console.js'
import { clearImmediate, clearTimeout, setImmediate, setInterval, setTimeout } from './timers.js'

export function defineGlobals(globals) {
  for (const [name, value] of Object.entries(globals)) {
    Object.defineProperty(globalThis, name, { value, writable: true, configurable: true })
  }
}

defineGlobals({
  ...streams,
  AbortController,
  AbortSignal,
  clearImmediate,
  clearInterval: clearTimeout,
  clearTimeout,
  console,
  CustomEvent,
  Event,
  EventTarget,
  global: globalThis,
  performance,
  process,
  self: globalThis,
  setImmediate,
  setInterval,
  setTimeout,
  structuredClone,
  TextDecoder,
  TextDecoderStream,
  TextEncoder,
  TextEncoderStream,
})

// The globals of the event loop, which all other modules may use as they load.

import { process } from '../node/process.js'
import { defineGlobals } from './define-globals.js'
import { queueMicrotask, reportError } from './microtasks.js'
import { random } from './random.js'
import { clearImmediate, clearTimeout, setImmediate, setInterval, setTimeout } from './timers.js'

defineGlobals({
  clearImmediate,
  clearInterval: clearTimeout,
  clearTimeout,
  global: globalThis,
  process,
  queueMicrotask,
  setImmediate,
  setInterval,
  setTimeout,
  // The modules of wasm-rquickjs call this with an error that a callback has thrown.
  __wasm_rquickjs_handleUncaughtError: reportError,
})

Math.random = random

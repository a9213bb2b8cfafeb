// The entry point of the runtime: the functions that the Rust half of the engine calls.

import './globals.js'

export { trackRejection } from './core/microtasks.js'
export { checkTimeZone } from './intl/time-zone.js'
export { defineModules, resolveImport } from './node/modules.js'
export { handle } from './script/attempt.js'
export { explainCompileError, prepareToCompile } from './script/compile-errors.js'
export { currentFrames, currentPlace } from './core/stack.js'
export { evaluate, install } from './script/top-level.js'

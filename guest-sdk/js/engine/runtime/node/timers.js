// `node:timers`.

export { clearImmediate, clearTimeout, clearTimeout as clearInterval } from '../core/timers.js'
export { setImmediate, setInterval, setTimeout } from '../core/timers.js'
export * as promises from './timers-promises.js'

// `process`. It has no `versions.node`, so libraries choose their code for web runtimes.

import { getEnvironment } from 'wasi:cli/environment@0.2.12'
import EventEmitter from 'events/events.js'
import { now } from '../runtime/clock.js'
import { console } from '../runtime/console.js'
import { failAttempt, nextTick } from '../runtime/microtasks.js'

let env

const nanoseconds = () => BigInt(Math.round(now() * 1e6))

function hrtime([seconds, nanos] = [0, 0]) {
  const elapsed = Number(nanoseconds()) - seconds * 1e9 - nanos
  return [Math.floor(elapsed / 1e9), elapsed % 1e9]
}

function exit(code = 0) {
  failAttempt(new Error(`process.exit(${code}) was called: return from the handler or throw instead`))
}

/** Each write becomes one line of the log. */
const output = (log) => ({
  write(text, ...rest) {
    log(String(text).replace(/\n$/, ''))
    if (typeof rest.at(-1) === 'function') nextTick(rest.at(-1))
    return true
  },
})

export const process = Object.assign(new EventEmitter(), {
  arch: 'wasm32',
  argv: [],
  cwd: () => '/',
  emitWarning: (warning) => console.warn(warning),
  exit,
  exitCode: undefined,
  hrtime: Object.assign(hrtime, { bigint: nanoseconds }),
  nextTick,
  platform: 'wasi',
  stderr: output(console.warn),
  stdout: output(console.info),
  uptime: () => now() / 1000,
  version: '',
  versions: {},
})

Object.defineProperty(process, 'env', {
  enumerable: true,
  get: () => (env ??= Object.fromEntries(getEnvironment())),
  set: (value) => void (env = value),
})

/** Whether a listener was ever added to `process`. Checking this is cheaper than emitting an event that has none. */
export let hasListeners = false

process.on('newListener', () => (hasListeners = true))

// `process`.

import EventEmitter from 'node:events'
import { interpreter } from '#native'
import { currentContext } from '../core/async-context.js'
import { now } from '../core/clock.js'
import { hasHost } from '../core/effects.js'
import { failAttempt, nextTick, reportError } from '../core/microtasks.js'
import { isLeftOver } from '../core/owner.js'
import { environment } from './environment.js'
import { writeLog, writeOutput } from './output.js'
import { placeholder } from './unavailable.js'

let umask = 0o022

/** The version that the modules of wasm-rquickjs follow. Libraries use it to choose their code. */
const NODE_VERSION = '22.14.0'

const nanoseconds = () => BigInt(Math.round(now() * 1e6))

function hrtime([seconds, nanos] = [0, 0]) {
  const elapsed = Number(nanoseconds()) - seconds * 1e9 - nanos
  return [Math.floor(elapsed / 1e9), elapsed % 1e9]
}

function rss() {
  hasHost('reads its memory usage')
  return interpreter.memorySize()
}

/** The heap has no region of its own, so it can use all of the instance's memory that the buffers don't. */
function memoryUsage() {
  const total = rss()
  const [heapUsed, buffers] = interpreter.heapUsage()
  return { rss: total, heapTotal: total - buffers, heapUsed, external: buffers, arrayBuffers: buffers }
}

function exit(code = 0) {
  failAttempt(new Error(`process.exit(${code}) was called: return from the handler or throw instead`))
}

function emitWarning(warning, options) {
  const type = (typeof options === 'string' ? options : options?.type) ?? 'Warning'
  writeLog('warn', warning instanceof Error ? String(warning) : `${type}: ${warning}`)
}

/** Defines a stream on first use, because `node:stream` itself needs `process`. */
function defineOutput(name, fd) {
  let stream
  function write(bytes, _, callback) {
    writeOutput(fd, bytes)
    callback()
  }
  function get() {
    const { Writable } = require('node:stream')
    return (stream ??= Object.assign(new Writable({ write }), { fd, _isStdio: true }))
  }
  Object.defineProperty(process, name, { get, enumerable: true, configurable: true })
}

export const process = Object.assign(new EventEmitter(), {
  [Symbol.toStringTag]: 'process',
  arch: 'wasm32',
  argv: ['jobq'],
  argv0: 'jobq',
  config: { variables: {} },
  cwd: () => '/',
  emitWarning,
  env: environment,
  execArgv: [],
  execPath: 'jobq',
  exit,
  features: {},
  hrtime: Object.assign(hrtime, { bigint: nanoseconds }),
  memoryUsage: Object.assign(memoryUsage, { rss }),
  nextTick,
  pid: 1,
  platform: 'linux',
  release: { name: 'node' },
  title: 'jobq',
  umask(mask = umask) {
    const previous = umask
    umask = typeof mask === 'string' ? Number.parseInt(mask, 8) : mask
    return previous
  },
  uptime: () => now() / 1000,
  version: `v${NODE_VERSION}`,
  versions: { node: NODE_VERSION },
})

// Libraries test for most other members, such as `getuid`, so those stay undefined.
for (const name of ['abort', 'chdir', 'cpuUsage', 'kill', 'loadEnvFile', 'resourceUsage']) {
  process[name] = placeholder(`process.${name}`)
}

let exitCode

Object.defineProperty(process, 'exitCode', {
  get: () => exitCode,
  set(code) {
    if (!isLeftOver(currentContext())) exitCode = code
    else if (code) reportError(new Error(`process.exitCode was set to ${code}`))
  },
  enumerable: true,
})

defineOutput('stdout', 1)
defineOutput('stderr', 2)

export default process
export { environment as env, nextTick }

/** Whether a listener was ever added to `process`. Checking this is cheaper than emitting an event that has none. */
export let hasListeners = false

process.on('newListener', () => (hasListeners = true))

// A host for tests, without WebAssembly. Only tests import it: it needs Node.

import { readFileSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import { thrownAnswer } from './answers.js'
import { createContext, startContext } from './context.js'
import { decode, encode } from './utf8.js'

/** A context that records the calls it receives. index.d.ts describes the options. */
export function fake(options = {}) {
  const { after, attempt = after === undefined ? 1 : after.attempt + 1 } = options
  const lines = []
  const shown = []
  const followUps = []
  const requests = []
  const exchanges = read(options.http ?? [])
  const steps = fakeSteps(options, after?.steps ?? options.steps)
  const files = after?.files ?? { ...options.files }
  const started = Date.now()
  const ctx = createContext({
    write: (level, message) => void lines.push(`${level}: ${message}`),
    remainingMs: () => options.remainingMs ?? 30_000,
    isCancelled: () => options.isCancelled ?? false,
    progress: (percent, message) => void shown.push([percent, message]),
    enqueuedAtMs: () => (options.enqueuedAt ?? new Date(started)).getTime(),
    scheduledAtMs: () => (options.scheduledAt ?? new Date(started)).getTime(),
    startedAtMs: () => (options.startedAt ?? new Date(started)).getTime(),
    timeoutMs: () => options.timeoutMs ?? 30_000,
    memoryLimit: () => options.memoryLimit ?? 128 * 1024 * 1024,
    fuelLimit: () => options.fuelLimit ?? null,
    enqueueIn: (_step, { payload, ...job }, json) => {
      const options = json === '{}' ? null : JSON.parse(json)
      const given = Object.fromEntries(Object.entries({ ...job, options }).filter(([, value]) => value !== null))
      return `follow-up ${followUps.push({ ...given, payload: JSON.parse(payload) })}`
    },
    send: (request) => send(exchanges, requests, request),
    ...steps.host,
    getEnvironment: () => Object.entries(options.env ?? {}),
    getDirectories: () => [[fakeDirectory(files), '/']],
  })
  startContext(ctx, { id: options.jobId ?? '0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10', jobType: options.jobType ?? '__name__', attempt, maxAttempts: options.maxAttempts ?? 3 })
  return Object.assign(ctx, { lines, shown, followUps, requests, files, steps: steps.all, unusedResponses: () => exchanges.filter(({ used }) => !used).length })
}

/** Runs a handler as the host does. Returns `{ tag: 'completed', val: RESULT }`, or the answer for what it threw. */
export function attempt(handle, payload, ctx) {
  try {
    return { tag: 'completed', val: handle(structuredClone(payload), ctx) }
  } catch (thrown) {
    if (thrown instanceof Crash) return { tag: 'crashed', val: thrown.message }
    if (thrown instanceof FakeError) throw thrown
    return thrownAnswer(thrown)
  }
}

/** The end of the attempt that `crashAfter` or `crashIn` asks for. */
class Crash extends Error {}

/** A test that doesn't fit the handler. */
class FakeError extends Error {}

const contractError = (tag, val) => Object.assign(new Error(tag), { payload: { tag, val } })

function read(http) {
  if (typeof http === 'function') return [{ answer: http }]
  const list = typeof http === 'string' || http instanceof URL ? JSON.parse(readFileSync(http, 'utf8')) : http
  return list.map((exchange) => ({ ...exchange }))
}

function send(exchanges, requests, { method, url, headers, body }) {
  const request = { method, url, headers: Object.fromEntries(headers), body: body === null ? undefined : decode(body) }
  requests.push(request)
  const found = exchanges.find((exchange) => exchange.answer !== undefined || (!exchange.used && fits(exchange, request)))
  if (found === undefined) {
    const left = exchanges.filter(({ used }) => !used).map((exchange) => `\n  ${exchange.method ?? 'GET'} ${exchange.url}`)
    throw new FakeError(`no response is left for ${method} ${url} with the body ${request.body}; left:${left.join('') || ' none'}`)
  }
  found.used = true
  if (found.error !== undefined) throw contractError(found.error, found.error === 'too-large' ? 8 << 20 : 'as the test asked for')
  const response = found.answer === undefined ? found.response : found.answer(request)
  return {
    status: response.status ?? 200,
    headers: Object.entries(response.headers ?? {}).map(([name, value]) => [name.toLowerCase(), String(value)]),
    body: encode(response.json === undefined ? (response.body ?? '') : JSON.stringify(response.json)),
    url: response.url ?? url,
  }
}

function fits(exchange, request) {
  if ((exchange.method ?? 'GET') !== request.method || exchange.url !== request.url) return false
  const headers = Object.entries(exchange.headers ?? {})
  if (!headers.every(([name, value]) => request.headers[name.toLowerCase()] === value)) return false
  if (exchange.json !== undefined) return request.body !== undefined && isDeepStrictEqual(JSON.parse(request.body), exchange.json)
  return exchange.body === undefined || exchange.body === request.body
}

function fakeSteps({ crashAfter, crashIn }, earlier = {}) {
  // Of each step, its value, if it has finished, and how many attempts began it and didn't finish it.
  const all = structuredClone(earlier)
  const begun = new Set()
  let crash
  const crashed = (message) => {
    crash = new Crash(message)
    throw crash
  }
  const alive = (act) => (...args) => {
    if (crash !== undefined) throw crash
    return act(...args)
  }
  const host = {
    begin: alive((name) => {
      const bytes = encode(name).length
      if (bytes === 0 || bytes > 128) throw contractError('invalid', `its name has ${bytes} bytes, not 1 to 128`)
      if (begun.has(name)) throw contractError('duplicate')
      begun.add(name)
      all[name] ??= { interrupted: 0 }
      const { value, interrupted } = all[name]
      if (value !== undefined) return { value: encode(JSON.stringify(value)), interrupted: 0 }
      all[name].interrupted++
      return { value: null, interrupted }
    }),
    finish: alive((name, value) => {
      if (value.length > 256 * 1024) throw contractError('too-large', 256 * 1024)
      if (crashIn === name) crashed(`crashed before step \`${name}\` was stored`)
      all[name] = { value: JSON.parse(decode(value)), interrupted: 0 }
      if (crashAfter === name) crashed(`crashed after step \`${name}\` was stored`)
    }),
    forget: alive((name) => {
      begun.delete(name)
      delete all[name]
    }),
  }
  return { host, all }
}

/** The root directory, with the files that a test names by their path. */
function fakeDirectory(files) {
  const failed = (code) => Object.assign(new Error(code), { payload: code })
  return {
    openAt(_, path, { create, directory }) {
      const name = path === '.' ? '/' : `/${path}`
      if (directory) {
        const prefix = name.endsWith('/') ? name : `${name}/`
        const inside = Object.keys(files).filter((file) => file.startsWith(prefix))
        if (inside.length === 0) throw failed('no-entry')
        const names = [...new Set(inside.map((file) => file.slice(prefix.length).split('/', 1)[0]))]
        return { readDirectory: () => ({ readDirectoryEntry: () => (names.length > 0 ? { name: names.shift() } : null) }) }
      }
      if (create) files[name] = ''
      if (!Object.hasOwn(files, name)) throw failed('no-entry')
      return {
        read: (length, offset) => {
          const bytes = typeof files[name] === 'string' ? encode(files[name]) : files[name]
          return [bytes.slice(offset, offset + length), offset + length >= bytes.length]
        },
        write: (bytes) => {
          files[name] += decode(bytes)
          return bytes.length
        },
      }
    },
  }
}

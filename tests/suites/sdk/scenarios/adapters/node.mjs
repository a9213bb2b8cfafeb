// The adapter for the JavaScript SDK, as described in ../README.md.

import { stat } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { createInterface } from 'node:readline'

import { Client, StepFailed, Worker, fatal, retryAfter } from '../../../../../guest-sdk/js/sdk/src/index.js'

const NATIVE = {
  $instant: (text) => new Date(text),
  // JavaScript has no types for these three.
  $date: String,
  $decimal: String,
  $uuid: String,
  $integer: BigInt,
  $float: Number,
  $text: (length) => 'x'.repeat(length),
}

class Declined extends Error {
  name = 'Declined'
  code = 51
  status = 402
}

const ERRORS = {
  error: (message) => new Error(message),
  fatal,
  declined: (message) => new Declined(message),
  retry: (seconds) => retryAfter('later', `${seconds}s`),
  falsy: () => undefined,
}

/** Returns a function that runs at most `slots` tasks at once, as p-limit does. */
function limiter(slots) {
  const waiting = []
  let free = slots
  return async (task) => {
    if (free > 0) free--
    else await new Promise((resolve) => waiting.push(resolve))
    try {
      return await task()
    } finally {
      if (waiting.length > 0) waiting.shift()()
      else free++
    }
  }
}

let idleTimer

/** Behaves like a query through a module-level pool, which closes an idle connection after a while. */
async function query() {
  clearTimeout(idleTimer)
  await stat('.')
  idleTimer = setTimeout(() => {}, 86_400_000)
}

const gates = new Map()

const emit = (event) => console.log(JSON.stringify(event))

const native = (text) =>
  JSON.parse(text, (_, value) => {
    const [key] = Object.keys(value ?? {})
    return Object.hasOwn(NATIVE, key) ? NATIVE[key](value[key]) : value
  })

/** Returns JSON in which a value that is still native, such as a `Date`, is recognizable. */
function described(value = null) {
  const json = JSON.stringify(value, function (key, item) {
    if (this[key] instanceof Date) return `Date(${item})`
    return typeof item === 'bigint' ? `bigint(${item})` : item
  })
  return json.replace(/"bigint\((-?\d+)\)"/g, '$1')
}

function gate(name) {
  if (!gates.has(name)) gates.set(name, new AbortController())
  return gates.get(name)
}

const aborted = (signal) => signal.aborted || new Promise((resolve) => signal.addEventListener('abort', resolve))

const failure = ({ name, message, mayHaveBeenAdded = null }) => ({
  error: name,
  message,
  may_have_been_added: mayHaveBeenAdded,
})

const outcome = (promise) => promise.then(({ id }) => ({ id }), failure)

const camelCase = (name) => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase())

const commands = {
  enqueue({ url, timeout, calls }) {
    const client = new Client(url, { timeout })
    const outcomes = calls.map(({ type, payload, options, cancel_at }) => {
      options = Object.fromEntries(Object.entries(options).map(([name, value]) => [camelCase(name), value]))
      if (!cancel_at) return outcome(client.enqueue(type, native(payload), options))
      const result = outcome(client.enqueue(type, native(payload), { ...options, signal: gate(cancel_at).signal }))
      return result.finally(() => emit({ cancelled: true }))
    })
    emit({ called: calls.length })
    return Promise.all(outcomes)
  },

  async transaction({ url, timeout, database, payload, use_connection, end }) {
    const Database = createRequire(new URL('../../../../../guest-sdk/js/sdk/', import.meta.url))('better-sqlite3')
    const db = new Database(database, { timeout: 600_000 }).exec('BEGIN IMMEDIATE')
    const options = use_connection ? { connection: db } : {}
    const enqueue = async () => new Client(url, { timeout }).enqueue('work', native(payload), options)
    return outcome(enqueue()).finally(() => db.exec(end).close())
  },

  async get({ url, id }) {
    return described((await new Client(url, { timeout: '10m' }).get(id)).result)
  },

  cancel: ({ url, id }) => outcome(new Client(url, { timeout: '10m' }).cancel(id).then(() => ({ id }))),

  signal: ({ url, timeout, job, name, value }) =>
    new Client(url, { timeout }).sendSignal(job, name, native(value)).catch(failure),

  work({ url, types, concurrency, cancel_grace }) {
    const worker = new Worker(new Client(url, { timeout: '10m' }), { concurrency, grace: 0, cancelGrace: cancel_grace })
    gate('stop').signal.addEventListener('abort', () => worker.stop())
    for (const type of types) worker.handle(type, ({ script, value }, ctx) => run(ctx, script, { value }))
    return worker.run()
  },

  open: ({ name }) => gate(name).abort(),
}

async function run(ctx, script, { value, interrupted = 0 } = {}) {
  const actions = {
    async step(name, inner, tries) {
      value = await ctx.step(name, (interrupted) => run(ctx, inner, { interrupted }), { tries: tries ?? undefined })
    },
    limited(slots, ...scripts) {
      const limit = limiter(slots)
      return Promise.all(scripts.map((inner) => limit(() => run(ctx, inner))))
    },
    together: async (...scripts) => (value = await Promise.all(scripts.map((inner) => run(ctx, inner)))),
    catch: async (inner) => (value = await run(ctx, inner).catch(() => value)),
    catch_all: (inner) => actions.catch(inner),
    try: (inner, recovery) =>
      run(ctx, inner).catch(async (error) => {
        if (!(error instanceof StepFailed)) throw error
        await run(ctx, recovery)
        value = [error.step, error.name, error.message, error.code, error.status]
      }),
    on_error: (inner, cleanup) =>
      run(ctx, inner).catch(async (error) => {
        await run(ctx, cleanup)
        throw error
      }),
    wrap: (inner) => run(ctx, inner).catch((cause) => Promise.reject(new Error('wrapped', { cause }))),
    race: async (...waits) => (value = await Promise.race(waits.map((wait) => run(ctx, [wait]).then(() => wait[1])))),
    until: (name, inner) => gate(name).signal.aborted || run(ctx, inner),
    if_open: (name, then, otherwise) => run(ctx, gate(name).signal.aborted ? then : otherwise),
    patched: async (id, then, otherwise) => run(ctx, (await ctx.patched(id)) ? then : otherwise),
    query,
    sleep: (name, duration) => ctx.sleep(name, duration),
    signal: async (name, timeout) => (value = await ctx.waitForSignal(name, { timeout: timeout ?? undefined })),
    spawn: (...scripts) => void (value = scripts.map((script) => ctx.enqueue('work', { script }))),
    join: async (name) => (value = await ctx.waitForJobs(name, value)),
    first_attempt: async (inner) => ctx.attempt === 1 && (value = await run(ctx, inner)),
    first_try: (inner) => interrupted === 0 && run(ctx, inner),
    wait: (name) => aborted(gate(name).signal),
    wait_for_cancellation: () => aborted(ctx.signal),
    value: (text) => void (value = native(text)),
    note: (name) => emit({ note: name, job: ctx.jobId, value: described(value), interrupted }),
    log: (line) => ctx.log.info(line),
    enqueue: (type) => ctx.enqueue(type, { parent: ctx.jobId }),
    throw(kind, message) {
      throw ERRORS[kind](message)
    },
    hang(how) {
      if (how === 'blocking') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)
      while (how === 'spinning');
      return actions.wait('never')
    },
  }
  for (const [name, ...parameters] of script) await actions[name](...parameters)
  return value
}

async function execute({ command, ticket, arguments: parameters }) {
  try {
    emit({ ticket, reply: (await commands[command](parameters)) ?? null })
  } catch (error) {
    emit({ ticket, crash: error.stack })
  }
}

for await (const line of createInterface(process.stdin)) execute(JSON.parse(line))
process.exit()

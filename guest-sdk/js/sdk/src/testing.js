// `jobq-sdk/testing`: runs handlers and records jobs without a daemon. Only tests import it.

import { AsyncLocalStorage } from 'node:async_hooks'

import { FakeHost } from './fake/host.js'

export { RecordingClient } from './fake/recording-client.js'

/** @import { Answer, Context, Stored } from './handler/types.js' */

/** @typedef {import('./fake/types.js').Exchange} Exchange */
/** @typedef {import('./fake/types.js').Fake} Fake */
/** @typedef {import('./fake/types.js').FakeOptions} FakeOptions */
/** @typedef {import('./fake/types.js').FakeRequest} FakeRequest */
/** @typedef {import('./fake/types.js').FakeResponse} FakeResponse */

/**
 * @template Result
 * @typedef {Answer | { tag: 'completed', val: Result } | { tag: 'crashed', val: string }} Outcome
 */

const hosts = new WeakMap()
const attempting = new AsyncLocalStorage()

/** The values that the latest fake has replaced in `process.env`. @type {Map<string, string | undefined>} */
const replacedVariables = new Map()

/**
 * Creates a context that records what the handler does. It also replaces the global `fetch`, and sets the variables of
 * `env` in `process.env` until the next call.
 * @param {FakeOptions} [options]
 * @returns {Fake}
 */
export function fake(options = {}) {
  const host = new FakeHost(options, options.after && hosts.get(options.after))
  hosts.set(host.context, host)
  // Attempts may overlap. A handler that is called without `attempt` uses the latest fake.
  globalThis.fetch = (input, init) => (attempting.getStore() ?? host).fetch(input, init)
  replaceVariables(options.env ?? {})
  return /** @type {Fake} */ (/** @type {Context} */ (host.context))
}

/**
 * Runs a handler as the sandbox and a worker do. Resolves to `{ tag: 'completed', val: RESULT }`, or to the answer for
 * what it threw.
 * @template Payload, Result
 * @param {(payload: Payload, ctx: Context) => Result} handle
 * @param {Payload} payload
 * @param {Fake} ctx
 * @returns {Promise<Outcome<Stored<Awaited<Result>>>>}
 */
export function attempt(handle, payload, ctx) {
  const host = hosts.get(ctx)
  return attempting.run(host, () => host.run(handle, payload))
}

/** @param {Record<string, string>} variables */
function replaceVariables(variables) {
  for (const [name, value] of replacedVariables) {
    if (value === undefined) delete process.env[name]
    else process.env[name] = value
  }
  replacedVariables.clear()
  for (const [name, value] of Object.entries(variables)) {
    replacedVariables.set(name, process.env[name])
    process.env[name] = value
  }
}

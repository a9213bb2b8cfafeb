// A host for tests, without WebAssembly. Only tests import it: it needs Node. testing.d.ts describes it.

import { AsyncLocalStorage } from 'node:async_hooks'
import { FakeHost } from './fake/host.js'

const hosts = new WeakMap()
const attempting = new AsyncLocalStorage()

/** Creates a context that records what the handler does. It also replaces the global `fetch`. */
export function fake(options = {}) {
  const host = new FakeHost(options, hosts.get(options.after))
  hosts.set(host.context, host)
  // Attempts may overlap. A handler that is called without `attempt` uses the latest fake.
  globalThis.fetch = (input, init) => (attempting.getStore() ?? host).fetch(input, init)
  return host.context
}

/**
 * Runs a handler as the host does. Resolves to `{ tag: 'completed', val: RESULT }`, or the answer for what it threw.
 */
export function attempt(handle, payload, ctx) {
  const host = hosts.get(ctx)
  return attempting.run(host, () => host.run(handle, payload))
}

// A client reaches a daemon with TLS through the proxy in HTTPS_PROXY.
//
// A loopback address bypasses the proxy, so the URLs have the host 0.0.0.0, which leads to this machine too.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { test } from 'node:test'
import { inspect } from 'node:util'

import { Client, ConnectionFailed } from '../src/index.js'

/**
 * Starts a proxy that refuses every tunnel, and names it in HTTPS_PROXY. It also stands in for the daemon.
 * @param {import('node:test').TestContext} t
 */
async function refusingProxy(t) {
  /** @type {string[]} */
  const tunnels = []
  const server = createServer((_, response) => response.writeHead(403).end())
  server.on('connect', (request, socket) => {
    tunnels.push(`${request.url} ${request.headers['proxy-authorization']} ${request.headers.authorization}`)
    socket.end('HTTP/1.1 403 Forbidden\r\n\r\n')
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = /** @type {import('node:net').AddressInfo} */ (server.address())

  const environment = process.env
  process.env = { HTTPS_PROXY: `ana:hunter%32@127.0.0.1:${port}` }
  t.after(() => {
    process.env = environment
    server.close().closeAllConnections()
  })
  return { port, tunnels }
}

/** @param {string} url */
const enqueue = (url, timeout = '200ms') => new Client({ url, token: 'secret', timeout }).enqueue('work', 1)

test('the proxy gets its own password, and not the token', async (t) => {
  const { port, tunnels } = await refusingProxy(t)
  // The client retries until its timeout, which on a slow machine may come before the first request.
  for (const timeout of ['200ms', '2s', '1m']) {
    const error = await enqueue(`https://0.0.0.0:${port}`, timeout).catch((error) => error)
    assert.ok(error instanceof ConnectionFailed && !error.mayHaveBeenAdded)
    assert.doesNotMatch(inspect(error), /hunter/)
    if (tunnels.length > 0) break
  }
  assert.equal(tunnels[0], `0.0.0.0:${port} Basic ${btoa('ana:hunter2')} undefined`)
})

test('plain HTTP, this machine and the hosts in NO_PROXY bypass the proxy', async (t) => {
  const { port, tunnels } = await refusingProxy(t)
  await assert.rejects(enqueue(`http://0.0.0.0:${port}`, '10m'), { status: 403 })
  await assert.rejects(enqueue(`https://127.0.0.1:${port}`), ConnectionFailed)
  process.env.NO_PROXY = 'other.test, 0.0.0.0'
  await assert.rejects(enqueue(`https://0.0.0.0:${port}`), ConnectionFailed)
  assert.deepEqual(tunnels, [])
})

test('an invalid proxy is refused without its password', async (t) => {
  const { port } = await refusingProxy(t)
  process.env.HTTPS_PROXY = 'http://ana:hunter2'
  await assert.rejects(async () => enqueue(`https://0.0.0.0:${port}`), { message: /^HTTPS_PROXY is invalid: [^2]+3128$/ })
})

// A proxy in front of a daemon, which lets a test delay, replace or lose each response.

import { once } from 'node:events'
import { createServer, request } from 'node:http'
import { text } from 'node:stream/consumers'

/**
 * Gets the bodies of the request and of the daemon's response. Returns the body to send, or `null` to disconnect.
 * @typedef {(request: string, response: string) => string | null | Promise<string>} Intercept
 */

/**
 * Runs a proxy until the end of a test, and returns its URL.
 * @param {import('node:test').TestContext} t
 * @param {import('./daemon.js').Daemon} daemon
 * @param {Intercept} intercept
 */
export async function startProxy(t, daemon, intercept) {
  const server = createServer(async (incoming, outgoing) => {
    const { method, headers, url } = incoming
    const sent = await text(incoming)
    const [response] = await once(request(daemon.url + url, { method, headers }).end(sent), 'response')
    const body = await intercept(sent, await text(response))
    if (body === null) outgoing.destroy()
    else outgoing.writeHead(response.statusCode).end(body)
  })
  t.after(() => server.close().closeAllConnections())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = /** @type {import('node:net').AddressInfo} */ (server.address())
  return `http://127.0.0.1:${port}`
}

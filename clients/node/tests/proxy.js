// Proxies in front of the daemon.

import { once } from 'node:events'
import http from 'node:http'
import { connect, createServer } from 'node:net'
import { text } from 'node:stream/consumers'

/** Passes everything on, except for what `lose` names. */
export class Proxy {
  #server
  /** @type {{ path: string, part: 'request' | 'response' }[]} */
  #toLose = []

  /** @param {number} port */
  constructor(port) {
    this.#server = createServer((client) => {
      const daemon = connect(port, '127.0.0.1')
      let isLosing = false
      client.on('data', (data) => {
        if (this.#toLose.length > 0 && new RegExp(`${this.#toLose[0].path}[ ?]`).test(String(data))) {
          isLosing = true
          if (this.#toLose.shift()?.part === 'request') client.destroy()
        }
        if (!client.destroyed) daemon.write(data)
      })
      daemon.on('data', (data) => {
        if (isLosing) client.destroy()
        else client.write(data)
      })
      for (const [one, other] of [[client, daemon], [daemon, client]]) {
        one.on('close', () => other.destroy())
        one.on('error', () => other.destroy())
      }
    })
  }

  /** @returns {Promise<string>} the URL */
  async listen() {
    this.#server.listen(0, '127.0.0.1')
    await once(this.#server, 'listening')
    const { port } = /** @type {import('node:net').AddressInfo} */ (this.#server.address())
    return `http://127.0.0.1:${port}`
  }

  /**
   * Closes the connection instead of passing on this part of the next request to this path, and so on.
   * @param {string} path
   * @param {('request' | 'response')[]} parts
   */
  lose(path, ...parts) {
    this.#toLose = parts.map((part) => ({ path, part }))
  }

  get hasLostAll() {
    return this.#toLose.length === 0
  }

  close() {
    this.#server.close()
  }
}

/**
 * Starts a proxy that records requests, and responds itself if `intercept` returns a status and a body.
 * @param {import('node:test').TestContext} t
 * @param {string} target
 * @param {(path: string) => [number, string] | undefined} [intercept]
 */
export async function relay(t, target, intercept) {
  /** @type {{ path: string, body: string }[]} */
  const requests = []
  const server = http.createServer(async (request, response) => {
    const { url = '', method, headers } = request
    const [path] = url.split('?')
    const body = await text(request)
    requests.push({ path, body })
    const answer = intercept?.(path)
    if (answer) return response.writeHead(answer[0], { location: target + url }).end(answer[1])
    const upstream = http.request(target + url, { method, headers, agent: false }, (reply) => {
      reply.pipe(response.writeHead(reply.statusCode ?? 502, reply.headers))
    })
    response.on('close', () => upstream.destroy())
    upstream.on('error', () => response.destroy()).end(body)
  })
  t.after(() => server.close().closeAllConnections())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = /** @type {import('node:net').AddressInfo} */ (server.address())
  return { url: `http://127.0.0.1:${port}`, requests }
}

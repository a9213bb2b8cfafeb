// A proxy in front of the daemon that loses requests and responses.

import { once } from 'node:events'
import { connect, createServer } from 'node:net'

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
        if (this.#toLose.length > 0 && data.includes(`${this.#toLose[0].path} `)) {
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

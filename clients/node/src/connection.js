import http from 'node:http'
import https from 'node:https'

/** How long to wait for a response after half-closing the connection, in milliseconds. */
const FINAL_RESPONSE_TIMEOUT = 2000

/**
 * @typedef {object} HttpResponse
 * @property {number} status
 * @property {string | undefined} retryAfter
 * @property {string} text
 */

/**
 * Connections to a daemon, kept open between requests. `fetch` would need three times the processor time.
 */
export class Connections {
  #url
  #module
  #agent

  /** @param {string} url */
  constructor(url) {
    if (!/^https?:$/.test(URL.canParse(url) ? new URL(url).protocol : '')) {
      throw new TypeError(`${url} is not the address of a daemon: expected one such as http://127.0.0.1:7440`)
    }
    this.#url = url.replace(/\/+$/, '')
    this.#module = url.startsWith('https:') ? https : http
    this.#agent = new this.#module.Agent({ keepAlive: true })
  }

  /**
   * Sends a request once. When `signal` is aborted, only a response that is on its way still arrives.
   * @param {string} method
   * @param {string} path
   * @param {{ body?: string, headers: Record<string, string>, timeout: number, signal?: AbortSignal }} options
   * @returns {Promise<HttpResponse>}
   */
  send(method, path, { body, headers, timeout, signal }) {
    return new Promise((resolve, reject) => {
      const request = this.#module.request(this.#url + path, { method, headers, agent: this.#agent })
      const late = () => request.destroy(new Error('timeout'))
      let timer = setTimeout(late, timeout)
      const finish = () => {
        request.socket?.end()
        clearTimeout(timer)
        timer = setTimeout(late, FINAL_RESPONSE_TIMEOUT)
      }
      signal?.addEventListener('abort', finish)
      request.on('response', (response) => {
        const { statusCode: status = 0, headers } = response
        let text = ''
        response.setEncoding('utf8')
        response.on('data', (part) => (text += part))
        response.on('end', () => resolve({ status, retryAfter: headers['retry-after'], text }))
        response.on('error', reject)
      })
      request.on('error', reject)
      request.on('close', () => {
        clearTimeout(timer)
        signal?.removeEventListener('abort', finish)
      })
      request.end(body)
    })
  }
}

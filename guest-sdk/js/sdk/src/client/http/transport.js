import { setImmediate } from 'node:timers/promises'

import { buildConnector, EnvHttpProxyAgent, Pool } from 'undici'

import { MAX_TIMER } from '../../values/duration.js'
import { ConnectionFailed } from '../../errors.js'
import { proxyFor } from './proxy.js'

/**
 * @typedef {object} HttpRequest
 * @property {string} method
 * @property {string} path
 * @property {Record<string, string>} headers
 * @property {string} [body]
 */

// Applications check this type too, and TypeScript 7 doesn't load Node's types unless they ask for them.
/** @typedef {{ status: number, headers: Record<string, string | string[] | undefined>, text: string }} HttpResponse */

/** A longer body is written in chunks of this many bytes. */
const CHUNK_SIZE = 256 * 1024

/** The advice for a write that was sent but got no response in time. */
const LOCK_QUESTION =
  "Does an open transaction, possibly your own, hold SQLite's write lock? If not, check the daemon and the network."

/** A pool of connections to one origin. Idle connections don't keep the process alive. */
export class Transport {
  #origin
  #pool
  /** @type {Set<import('node:net').Socket>} */
  #sockets = new Set()

  /**
   * @param {string} origin
   * @param {number} [connections] default: unlimited
   */
  constructor(origin, connections) {
    const tls = { allowH2: false }
    const connect = buildConnector(tls)
    const httpsProxy = proxyFor(origin)
    this.#origin = origin
    if (httpsProxy === undefined) {
      this.#pool = this.#newPool(connect, connections)
    } else {
      /** The agent passes the connector for the route that it has chosen. @type {(_: unknown, route: any) => Pool} */
      const factory = (_, route) => this.#newPool(route.connect, connections)
      this.#pool = new EnvHttpProxyAgent({ httpProxy: '', httpsProxy, connect, requestTls: tls, factory })
    }
  }

  /**
   * @param {import('undici').buildConnector.connector} connect
   * @param {number} [connections]
   */
  #newPool(connect, connections) {
    return new Pool(this.#origin, {
      connections,
      headersTimeout: 0,
      bodyTimeout: 0,
      connect: (options, done) =>
        connect(options, (...result) => {
          const [, socket] = result
          if (socket) this.#sockets.add(socket.once('close', () => this.#sockets.delete(socket)))
          done(...result)
        }),
    })
  }

  /**
   * Sends a request once. Rejects with `ConnectionFailed`, or with the reason of `signal`.
   * @param {HttpRequest} request
   * @param {number} timeout in milliseconds, including the wait for a connection
   * @param {AbortSignal} [signal]
   * @returns {Promise<HttpResponse>}
   */
  send(request, timeout, signal) {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted()
      /** Set once the request has a connection. @type {import('undici').Dispatcher.DispatchController | undefined} */
      let controller
      let isSettled = false
      const settle = () => {
        isSettled = true
        clearTimeout(timer)
        signal?.removeEventListener('abort', onAbort)
      }
      /** @param {unknown} error */
      const abandon = (error) => {
        if (isSettled) return
        settle()
        reject(error)
        controller?.abort(new Error('abandoned'))
      }
      /** @param {Error & { code?: string }} cause */
      const fail = (cause, question = 'Is the daemon running, and is that its address (JOBQ_URL)?') => {
        if (cause.code === 'UND_ERR_INVALID_ARG') return abandon(new TypeError(cause.message, { cause }))
        const message = `no response from ${this.#origin}: ${cause.message || cause.code}. ${question}`
        abandon(new ConnectionFailed(message, { cause, wasSent: controller !== undefined }))
      }
      const onAbort = () => abandon(signal?.reason)
      const onTimeout = () => {
        const mayBeLocked = controller !== undefined && request.method !== 'GET'
        fail(new Error('timeout'), mayBeLocked ? LOCK_QUESTION : undefined)
      }
      const timer = setTimeout(onTimeout, Math.min(timeout, MAX_TIMER))
      signal?.addEventListener('abort', onAbort)

      /** @type {Buffer[]} */
      const chunks = []
      /** @type {HttpResponse} */
      const response = { status: 0, headers: {}, text: '' }
      this.#pool.dispatch({ origin: this.#origin, ...chunked(request) }, {
        onRequestStart: (started) => (isSettled ? started.abort(new Error('abandoned')) : (controller = started)),
        onResponseStart: (_, status, headers) => {
          response.status = status
          response.headers = headers
        },
        onResponseData: (_, chunk) => chunks.push(chunk),
        onResponseEnd: () => {
          settle()
          response.text = (chunks.length === 1 ? chunks[0] : Buffer.concat(chunks)).toString()
          resolve(response)
        },
        onResponseError: (_, error) => fail(error),
      })
    })
  }

  /** Shuts down the sending side of every connection. A response that is already on its way still arrives. */
  halfClose() {
    for (const socket of this.#sockets) socket.end()
  }

  /** Closes every connection, and fails the requests on them. */
  async destroy() {
    await this.#pool.destroy()
  }
}

/**
 * A server that responds early, as with a 413, resets the connection if the upload goes on, and a failed write discards
 * the unread response. Yielding to the event loop before each chunk lets the response be read first.
 * @param {HttpRequest} request
 * @returns {any}
 */
function chunked(request) {
  if (request.body === undefined || request.body.length <= CHUNK_SIZE) return request
  const bytes = Buffer.from(request.body)
  async function* chunks() {
    for (let start = 0; start < bytes.length; start += CHUNK_SIZE) {
      yield bytes.subarray(start, start + CHUNK_SIZE)
      await setImmediate()
    }
  }
  return { ...request, headers: { ...request.headers, 'content-length': `${bytes.length}` }, body: chunks() }
}

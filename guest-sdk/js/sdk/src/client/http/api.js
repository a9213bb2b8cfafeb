import { setTimeout as sleep } from 'node:timers/promises'

import { ConnectionFailed, Unavailable, UnexpectedResponse } from '../../errors.js'
import { apiError } from '../api-error.js'
import { pauses } from './backoff.js'
import { Transport } from './transport.js'

/** @import { HttpResponse } from './transport.js' */

/**
 * @typedef {object} ApiRequest
 * @property {string} [method] default: `POST`
 * @property {string} path
 * @property {string} [body] JSON
 * @property {boolean} [isConfidential] whether `body` may contain secrets
 * @property {Record<string, string>} [headers]
 * @property {(json: any) => unknown} isExpected checks the body of a successful response; `undefined` stands for a 204
 * @property {Transport} [transport] default: the shared pool
 * @property {AbortSignal} [signal]
 */

/** The longest wait of a long poll, in milliseconds. */
export const MAX_WAIT = 30_000

const JSON_HEADERS = { 'content-type': 'application/json' }

/** Bursts of requests queue for this many connections, well below the daemon's limit. */
const MAX_CONNECTIONS = 64

/**
 * Returns the query parameter that makes the daemon report a held write lock before the request times out.
 * @param {number} timeout of the request, in milliseconds
 */
export function lockTimeoutParameter(timeout) {
  // The daemon checks this limit only once a second.
  const lockTimeout = Math.round(Math.max(50, Math.min(timeout / 2, timeout - 1500)))
  return `lock_timeout=${lockTimeout}ms`
}

/**
 * Returns the path of one item of a collection, such as `/v1/jobs/ID`.
 * @param {string} collection
 * @param {string} name
 * @param {string} what describes `name` in an error
 */
export function pathTo(collection, name, what) {
  if (typeof name !== 'string' || name === '') throw new TypeError(`expected ${what} as a non-empty string`)
  return `/v1/${collection}/${encodeURIComponent(name)}`
}

/** The HTTP API of one daemon. */
export class Api {
  #origin
  #prefix
  /** @type {Record<string, string>} */
  #headers = {}
  #shared

  /**
   * @param {string} url
   * @param {string | undefined} token
   * @param {number} timeout in milliseconds
   */
  constructor(url, token, timeout) {
    if (!/^https?:\/\/[^?#]+$/i.test(url) || !URL.canParse(url)) {
      throw new TypeError(`${url} is not the address of a daemon: expected one such as http://127.0.0.1:7440`)
    }
    if (token !== undefined && (typeof token !== 'string' || /[^!-~]/.test(token))) {
      throw new TypeError('the token must be a string without spaces or line breaks, as `jobq token new` prints it')
    }
    const { origin, pathname, username, password } = new URL(url)
    const credentials = Buffer.from(decodeURIComponent(`${username}:${password}`)).toString('base64')
    if (token || username) this.#headers.authorization = token ? `Bearer ${token}` : `Basic ${credentials}`
    this.#origin = origin
    this.#prefix = pathname.replace(/\/+$/, '')
    this.#shared = new Transport(origin, MAX_CONNECTIONS)
    this.timeout = timeout
  }

  /**
   * Creates a separate pool, for requests that must neither queue behind others nor hold them up.
   * @param {number} [connections] default: unlimited
   */
  newTransport(connections) {
    return new Transport(this.#origin, connections)
  }

  /**
   * Sends a request once, and returns the body of the response.
   * @param {ApiRequest} request
   * @param {number} [timeout] in milliseconds
   * @returns {Promise<any>}
   */
  async send(request, timeout = this.timeout) {
    const { method = 'POST', body, transport, signal } = request
    const path = this.#prefix + request.path
    // V8 is slow to add properties to an object that was created with spread syntax.
    const headers = Object.assign({}, this.#headers, body === undefined ? undefined : JSON_HEADERS, request.headers)
    const pool = transport ?? this.#shared
    const response = await pool.send({ method, path, headers, body }, Math.max(100, timeout), signal)
    return this.#read(response, request)
  }

  /**
   * Sends a GET request with retries, and returns the body of the response.
   * @param {string} path
   * @param {ApiRequest['isExpected']} isExpected
   */
  get(path, isExpected) {
    return this.retry((timeout) => this.send({ method: 'GET', path, isExpected }, timeout))
  }

  /**
   * Sends a DELETE request once. If its response were lost, a retry would find nothing to delete.
   * @param {string} path
   * @param {Record<string, string>} [headers]
   */
  async delete(path, headers) {
    await this.send({ method: 'DELETE', path, headers, isExpected: (body) => body === undefined })
  }

  /**
   * Calls `send` until it succeeds, fails with an error that isn't transient, or runs out of time.
   * @template T
   * @param {(timeout: number) => Promise<T>} send
   * @param {{ deadline?: number, signal?: AbortSignal }} [options] `deadline` is in terms of `performance.now()`
   */
  async retry(send, { deadline = performance.now() + this.timeout, signal } = {}) {
    const delays = pauses(1000)
    while (true) {
      try {
        // A try that is cut short would only make the outcome unknown.
        return await send(Math.max(deadline - performance.now(), Math.min(this.timeout, 1000)))
      } catch (error) {
        if (!isTransient(error)) throw error
        const pause = Math.max(delays.next().value, ('retryAfter' in error && error.retryAfter) || 0)
        if (performance.now() + pause > deadline) throw error
        await sleep(pause, undefined, { signal }).catch(() => signal?.throwIfAborted())
      }
    }
  }

  /**
   * @param {HttpResponse} response
   * @param {ApiRequest} request
   */
  #read({ status, headers, text }, { isExpected, isConfidential }) {
    let json
    try {
      json = JSON.parse(text)
    } catch {}
    if (status >= 400) {
      const seconds = Number(headers['retry-after'])
      throw apiError(status, json, seconds >= 0 ? seconds * 1000 : null)
    }
    if (status >= 300) {
      const target = headers.location ?? 'another address'
      throw new UnexpectedResponse(`${this.#origin} redirects to ${target} (${status}): use the daemon's own URL`)
    }
    if ((json !== undefined || status === 204) && isExpected(json)) return json
    // Whatever has responded may be echoing the request.
    const shown = isConfidential ? `${text.length} characters` : JSON.stringify(text.slice(0, 100))
    const body = text === '' ? 'an empty body' : shown
    throw new UnexpectedResponse(`${this.#origin} is not a jobq daemon: it responded with ${status} and ${body}`)
  }
}

/**
 * Whether the same request is likely to succeed in a moment.
 * @param {unknown} error
 * @returns {error is ConnectionFailed | Unavailable}
 */
const isTransient = (error) =>
  error instanceof Unavailable || (error instanceof ConnectionFailed && !(error instanceof UnexpectedResponse))

// One request and its response over wasi:http, without redirects or decoding.

import { http, io } from '#native'
import { Watcher } from '../../core/io.js'
import { acquireSlot, releaseSlot } from './connection-slots.js'
import { Download } from './download.js'
import { fetchFailed, hostError, terminated } from './errors.js'
import { Upload } from './upload.js'

/** The host sets these headers itself, and refuses a request that has them. */
const CONNECTION_HEADERS = new Set([
  'connection',
  'host',
  'http2-settings',
  'keep-alive',
  'proxy-authenticate',
  'proxy-authorization',
  'proxy-connection',
  'transfer-encoding',
  'upgrade',
])

/**
 * Sends `{ method, url, headers, body, signal }`, to `path` if it has one. Resolves to `{ status, headers, stream }`
 * when the head of the response has arrived.
 */
export const exchange = (request) =>
  new Promise((resolve, reject) => acquireSlot(new Exchange(request, resolve, reject)))

class Exchange {
  #request
  #resolve
  #reject
  #future
  #watcher
  #retry
  #upload
  #download
  #abort = () => this.#fail(this.#request.signal.reason)

  constructor(request, resolve, reject) {
    this.#request = request
    this.#resolve = resolve
    this.#reject = reject
    request.signal.addEventListener('abort', this.#abort)
  }

  start() {
    try {
      const [future, body] = send(this.#request)
      this.#future = future
      if (body !== undefined) this.#upload = new Upload(body)
    } catch (error) {
      return this.#refused(error)
    }
    this.#watcher = new Watcher(this.#future, () => this.#receiveHead())
    this.#upload?.send(this.#request.body.chunks()).catch((error) => this.#fail(fetchFailed(this.#explain(error))))
  }

  onCongestion() {
    this.#download?.resume()
  }

  #refused(error) {
    if (error.payload?.tag !== 'ConnectionLimitReached') return this.#fail(fetchFailed(this.#explain(error)))
    // The host frees the connection of an aborted request a moment after its handles are dropped.
    this.#retry = setTimeout(() => this.start(), 1)
    this.#retry.isTransfer = true
  }

  #receiveHead() {
    let head
    try {
      head = http.receive(this.#future)
    } catch (error) {
      return this.#fail(fetchFailed(this.#explain(error)))
    }
    const [status, headers, body] = head
    this.#download = new Download(body, (errorCode) => {
      if (errorCode === undefined) this.#close()
      else this.#fail(terminated(hostError(this.#request, errorCode)))
    })
    this.#download.resume()
    this.#resolve({ status, headers, stream: this.#download.readable })
  }

  #explain(error) {
    return error?.payload?.tag === undefined ? error : hostError(this.#request, error.payload)
  }

  #fail(error) {
    this.#reject(error)
    this.#download?.fail(error)
    this.#upload?.cancel()
    this.#close()
  }

  /** An upload continues, because a server may respond before it has received everything. */
  #close() {
    this.#request.signal.removeEventListener('abort', this.#abort)
    this.#retry?.close()
    this.#watcher?.cancel()
    this.#download?.close()
    io.close(this.#future)
    releaseSlot(this)
  }
}

function send({ method, url, path = url.pathname + url.search, headers, body }) {
  const entries = [...headers].filter(([name]) => !CONNECTION_HEADERS.has(name))
  return http.send(method, [url.protocol === 'https:', url.host, path], entries, body !== null)
}

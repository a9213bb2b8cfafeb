// One request and its response over wasi:http, without redirects or decoding.

import { handle } from 'wasi:http/outgoing-handler@0.2.12'
import { Fields, OutgoingRequest } from 'wasi:http/types@0.2.12'
import { Watcher } from '../../runtime/io.js'
import { acquireSlot, releaseSlot } from './connection-slots.js'
import { Download } from './download.js'
import { fetchFailed, hostError, requestError, terminated } from './errors.js'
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
 * Sends `{ method, url, headers, body, signal }`. Resolves to `{ status, headers, stream }` when the head of the
 * response has arrived.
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
      const outgoing = outgoingRequest(this.#request)
      if (this.#request.body !== null) this.#upload = new Upload(outgoing.body())
      this.#future = handle(outgoing, null)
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
    if (error.payload?.tag !== 'connection-limit-reached') return this.#fail(fetchFailed(this.#explain(error)))
    // The host frees the connection of an aborted request a moment after its handles are dropped.
    this.#upload?.cancel()
    this.#retry = setTimeout(() => this.start(), 1)
  }

  #receiveHead() {
    const { tag, val } = this.#future.get().val
    if (tag === 'err') return this.#fail(fetchFailed(hostError(this.#request, val)))
    const fields = val.headers()
    const headers = fields.entries().map(([name, value]) => [name, atob(value.toBase64())])
    const status = val.status()
    this.#download = new Download(val.consume(), (errorCode) => {
      if (errorCode === undefined) this.#close()
      else this.#fail(terminated(hostError(this.#request, errorCode)))
    })
    fields[Symbol.dispose]()
    val[Symbol.dispose]()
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
    this.#future?.[Symbol.dispose]()
    this.#future = undefined
    releaseSlot(this)
  }
}

function outgoingRequest(request) {
  const { method, url, headers } = request
  const entries = [...headers].filter(([name]) => !CONNECTION_HEADERS.has(name))
  let outgoing
  try {
    outgoing = new OutgoingRequest(
      Fields.fromList(entries.map(([name, value]) => [name, Uint8Array.fromBase64(btoa(value))])),
    )
    outgoing.setMethod({ tag: 'other', val: method })
    outgoing.setScheme({ tag: url.protocol === 'https:' ? 'HTTPS' : 'HTTP' })
    outgoing.setAuthority(url.host)
    outgoing.setPathWithQuery(url.pathname + url.search)
    return outgoing
  } catch {
    outgoing?.[Symbol.dispose]()
    throw requestError(request, 'invalid', 'the URL or a header is too long or has an invalid character')
  }
}

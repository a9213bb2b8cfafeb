// The requests and responses of `node:http` and `node:https`. Like `fetch`, they use wasi:http and the `http` grant.

import { Buffer } from 'node:buffer'
import EventEmitter from 'node:events'
import { Readable, Writable } from 'node:stream'
import STATUS_CODES from '#status-codes'
import { requireHost } from '../../core/effects.js'
import { nextTick, throwIfFailed } from '../../core/microtasks.js'
import { setTimeout } from '../../core/timers.js'
import { exchange } from '../../web/fetch/exchange.js'
import { checkHeader, combineHeaders } from './http-headers.js'
import { checkTlsOptions } from './tls-options.js'

/** The host pools and verifies connections for all job types alike. */
const PER_REQUEST_TLS = { ca: "a request's own certificate authorities (add them to the host's instead)" }

const BODILESS_METHODS = ['GET', 'HEAD', 'DELETE', 'OPTIONS', 'TRACE']

const codedError = (code, message) => Object.assign(new Error(message), { code })

const noTrailers = () => codedError('ENOTSUP', 'HTTP trailers are not available in the sandbox')

/** What libraries see of the connection, which belongs to the host. */
class ConnectionView extends EventEmitter {
  connecting = false
  destroyed = false
  #request

  constructor(request, encrypted) {
    super()
    this.#request = request
    this.encrypted = encrypted
  }

  setTimeout(milliseconds, listener) {
    this.#request.setTimeout(milliseconds)
    if (listener && milliseconds > 0) this.once('timeout', listener)
    return this
  }

  destroy(error) {
    this.#request.destroy(error)
    return this
  }

  setKeepAlive = () => this
  setNoDelay = () => this
  ref = () => this
  unref = () => this
}

export class IncomingMessage extends Readable {
  aborted = false
  complete = false
  httpVersion = '1.1'
  httpVersionMajor = 1
  httpVersionMinor = 1
  url = ''
  #reader
  #onActivity

  constructor(request, { status, headers, stream }, onActivity) {
    super()
    this.req = request
    this.socket = request.socket
    this.statusCode = status
    this.statusMessage = STATUS_CODES[status] ?? ''
    this.rawHeaders = headers.flat()
    this.headers = combineHeaders(headers)
    this.#reader = stream.getReader()
    this.#onActivity = onActivity
  }

  get trailers() {
    if (this.headers.trailer !== undefined) throw noTrailers()
    return {}
  }

  get rawTrailers() {
    return Object.entries(this.trailers)
  }

  _read() {
    const onChunk = ({ done, value }) => {
      this.#onActivity()
      this.complete = done
      this.push(done ? null : Buffer.from(value.buffer, value.byteOffset, value.length))
    }
    // A tick keeps an exception of a listener from becoming a rejection of this promise.
    this.#reader.read().then(
      (chunk) => nextTick(onChunk, chunk),
      (error) => this.destroy(Object.assign(codedError('ECONNRESET', 'aborted'), { cause: error.cause })),
    )
  }

  _destroy(error, callback) {
    if (!this.complete) {
      this.aborted = true
      this.emit('aborted')
      this.#reader.cancel().catch(() => {})
    }
    // Node reports a broken response only to listeners. Here a body that is cut short can't go unnoticed.
    callback(this.req.wasCancelled && this.listenerCount('error') === 0 ? undefined : error)
  }

  setTimeout(milliseconds, listener) {
    this.req.setTimeout(milliseconds)
    if (listener) this.on('timeout', listener)
    return this
  }
}

export class ClientRequest extends Writable {
  aborted = false
  headersSent = false
  res = null
  reusedSocket = false
  /** Whether the script has destroyed the request before its response was complete. */
  wasCancelled = false
  /** For each name in lower case, `[name, value]`. */
  #headers = new Map()
  #url
  #abort = new AbortController()
  /** Passes chunks to the upload. */
  #body
  #timer

  /** @param {URL} url the origin */
  constructor(url, options, onResponse) {
    // The request lasts until its response has been read, not until it has been sent.
    super({ autoDestroy: false })
    requireHost('uses the network')
    checkTransport(url, options)
    this.#url = url
    this.method = (options.method ?? 'GET').toUpperCase()
    this.protocol = url.protocol
    this.host = url.hostname
    this.path = options.path || '/'
    if (/[^\u0021-\u00ff]/.test(this.path)) {
      throw Object.assign(new TypeError('Request path contains unescaped characters'), {
        code: 'ERR_UNESCAPED_CHARACTERS',
      })
    }
    this.agent = options.agent
    this.socket = new ConnectionView(this, url.protocol === 'https:')
    this.connection = this.socket

    for (const [name, value] of headerEntries(options.headers ?? {})) this.appendHeader(name, value)
    if (!this.hasHeader('host')) this.setHeader('Host', url.host)
    if (options.auth && !this.hasHeader('authorization')) {
      this.setHeader('Authorization', `Basic ${Buffer.from(options.auth).toString('base64')}`)
    }
    if (onResponse) this.once('response', onResponse)
    const timeout = options.timeout ?? options.agent?.options?.timeout
    if (timeout) this.setTimeout(timeout)
    if (options.signal) this.#destroyOnAbort(options.signal)
    nextTick(() => {
      if (this.destroyed) return
      this.emit('socket', this.socket)
      // The host sends the body without waiting for the server's consent.
      if (/100-continue/i.test(this.getHeader('expect'))) this.emit('continue')
    })
  }

  /** The option `signal` of a stream would stop listening once the request has been sent. */
  #destroyOnAbort(signal) {
    const abort = () => {
      const error = new Error('The operation was aborted', { cause: signal.reason })
      this.destroy(Object.assign(error, { name: 'AbortError', code: 'ABORT_ERR' }))
    }
    if (signal.aborted) return abort()
    signal.addEventListener('abort', abort)
    this.once('close', () => signal.removeEventListener('abort', abort))
  }

  setHeader(name, value) {
    if (this.headersSent) throw codedError('ERR_HTTP_HEADERS_SENT', 'Cannot set headers after they are sent')
    checkHeader(name, value)
    this.#headers.set(name.toLowerCase(), [name, value])
    return this
  }

  appendHeader(name, value) {
    return this.setHeader(name, this.hasHeader(name) ? [this.getHeader(name), value].flat() : value)
  }

  getHeader(name) {
    return this.#headers.get(name.toLowerCase())?.[1]
  }

  getHeaders() {
    return Object.fromEntries([...this.#headers].map(([name, [, value]]) => [name, value]))
  }

  getHeaderNames() {
    return [...this.#headers.keys()]
  }

  hasHeader(name) {
    return this.#headers.has(name.toLowerCase())
  }

  removeHeader(name) {
    this.#headers.delete(name.toLowerCase())
  }

  flushHeaders() {
    const announcesBody = this.hasHeader('content-length') || this.hasHeader('transfer-encoding')
    if (!this.headersSent) this.#send(announcesBody || !BODILESS_METHODS.includes(this.method))
  }

  addTrailers() {
    throw noTrailers()
  }

  end(chunk, encoding, callback) {
    const isWholeBody = !this.headersSent && this.writableLength === 0
    if (isWholeBody && !this.hasHeader('content-length') && !this.hasHeader('transfer-encoding')) {
      const hasChunk = chunk !== undefined && chunk !== null && typeof chunk !== 'function'
      const length = hasChunk ? Buffer.byteLength(chunk, typeof encoding === 'string' ? encoding : undefined) : 0
      if (length > 0 || !BODILESS_METHODS.includes(this.method)) this.setHeader('Content-Length', length)
    }
    return super.end(chunk, encoding, callback)
  }

  get finished() {
    return this.writableEnded
  }

  _write(bytes, _, callback) {
    if (bytes.length === 0) return callback()
    if (!this.headersSent) this.#send(true)
    if (this.#body === undefined) return callback(new Error(`this ${this.method} request was sent without a body`))
    this.#timer?.refresh()
    // If the upload ends early, the response tells why.
    const done = () => nextTick(callback)
    this.#body.write(bytes).then(done, done)
  }

  _final(callback) {
    if (!this.headersSent) this.#send(false)
    const done = () => nextTick(callback)
    ;(this.#body?.close() ?? Promise.resolve()).then(done, done)
  }

  #send(hasBody) {
    throwIfFailed()
    this.headersSent = true
    let body = null
    if (hasBody) {
      const { readable, writable } = new TransformStream()
      this.#body = writable.getWriter()
      body = { chunks: () => readable }
    }
    const headers = []
    for (const [name, [, value]] of this.#headers) {
      const values = name === 'cookie' ? [[value].flat().join('; ')] : [value].flat()
      if (name !== 'expect') headers.push(...values.map((item) => [name, String(item)]))
    }

    const problem = this.#findUnsupportedHeader()
    if (problem) return void this.destroy(codedError('ENOTSUP', `${problem} is not available in the sandbox`))
    exchange({ method: this.method, url: this.#url, path: this.path, headers, body, signal: this.#abort.signal }).then(
      (response) => nextTick(() => this.#receive(response)),
      (error) => this.destroy(error.cause ?? error),
    )
  }

  /** The host sets these headers itself, so the server would get a different request. */
  #findUnsupportedHeader() {
    const host = String(this.getHeader('host') ?? this.#url.host)
    if (URL.parse(`${this.protocol}//${host}`)?.host !== this.#url.host) return 'a Host header for another server'
    if (this.hasHeader('upgrade')) return 'upgrading an HTTP connection, as WebSockets do,'
    if (this.hasHeader('proxy-authorization')) return 'the header Proxy-Authorization'
    return undefined
  }

  #receive(response) {
    if (this.destroyed) return
    this.#timer?.refresh()
    this.res = new IncomingMessage(this, response, () => this.#timer?.refresh())
    this.res.once('close', () => {
      this.#timer?.close()
      // A server may respond before it has received the whole request.
      if (this.writableFinished || !this.res.complete) this.destroy()
      else this.once('finish', () => this.destroy())
    })
    if (!this.emit('response', this.res)) this.res.resume()
  }

  abort() {
    if (!this.aborted) nextTick(() => this.emit('abort'))
    this.aborted = true
    this.destroy()
  }

  _destroy(error, callback) {
    this.#timer?.close()
    this.socket.destroyed = true
    if (!this.res?.complete) {
      this.wasCancelled = true
      this.res?.destroy(codedError('ECONNRESET', 'aborted'))
      this.#abort.abort()
    }
    callback(error ?? (this.res === null ? codedError('ECONNRESET', 'socket hang up') : undefined))
  }

  setTimeout(milliseconds, listener) {
    const expire = () => {
      for (const emitter of [this.socket, this, this.res]) emitter?.emit('timeout')
    }
    this.#timer?.close()
    this.#timer = milliseconds > 0 && !this.destroyed ? setTimeout(expire, milliseconds).unref() : undefined
    if (listener) this.once('timeout', listener)
    return this
  }

  /** The host configures its connections itself. */
  setNoDelay() {}

  setSocketKeepAlive() {}
}

/** Headers are an object, a list of pairs, or a flat list of names and values. */
function headerEntries(headers) {
  if (!Array.isArray(headers)) return Object.entries(headers)
  if (Array.isArray(headers[0])) return headers
  return headers.flatMap((name, index) => (index % 2 === 0 ? [[name, headers[index + 1]]] : []))
}

/** Throws if the request asks for a connection other than the one that the host would make. */
function checkTransport(url, options) {
  const { agent } = options
  if (url.protocol === 'https:') checkTlsOptions({ ...agent?.options, ...options }, PER_REQUEST_TLS)
  const own = findOwnTransport({ ...agent?.options, ...options })
  if (own !== undefined) {
    throw codedError('ENOTSUP', `${own} is not available in the sandbox, where jobq makes the connection`)
  }
}

function findOwnTransport(options) {
  const { agent, path } = options
  if (typeof agent?.connect === 'function' || agent?.proxy !== undefined || /^https?:/.test(path)) return 'a proxy'
  // The agents of agentkeepalive, which many clients use, only add timeouts to their sockets.
  if (agent?.createConnection && options.freeSocketTimeout === undefined) return "an agent's `createConnection`"
  const name = ['createConnection', 'localAddress', 'localPort', 'lookup', 'socketPath'].find((key) => options[key])
  return name === undefined ? undefined : `the option \`${name}\``
}
